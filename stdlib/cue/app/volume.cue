package app

// #Claim is a PersistentVolumeClaim. Mount it by name:
//
//	uploads: app.#Claim & {name: "uploads", size: "10Gi"}
//	web: app.#App & {mounts: files: {path: "/files", claim: "uploads"}}
#Claim: {
	#Storage
	name!: #ObjectName
	// namespace defaults to the environment's or the project's.
	namespace?: #Name
	// labels are added to the claim.
	labels?: [string]: string

	_spec: _

	// documents are the rendered objects. They are open.
	documents: {
		...
		_check: [for k, d in documents if d.apiVersion == _|_ {(_#CheckOverride & {#key: k, #documents: documents}).out}]
		claim: {
			apiVersion: "v1"
			kind:       "PersistentVolumeClaim"
			metadata: {
				...
				"name": name
				if namespace != _|_ {"namespace": namespace}
				if labels != _|_ {"labels": labels}
			}
			spec: _spec
		}
	}
}

// #Storage requests a persistent volume.
#Storage: {
	size!: #Quantity
	// class names a StorageClass. It defaults to the cluster's.
	class?:     string
	accessMode: *"ReadWriteOnce" | "ReadWriteOncePod" | "ReadWriteMany" | "ReadOnlyMany" |
		error("accessMode must be ReadWriteOnce, ReadWriteOncePod, ReadWriteMany or ReadOnlyMany")

	_spec: {
		...
		accessModes: [accessMode, ...]
		resources: {requests: storage: size, ...}
		if class != _|_ {storageClassName: class}
	}
}

// #Volume is a persistent directory of one pod of a #StatefulApp.
#Volume: {
	#MountPoint
	#Storage
}

// #MountPoint is where a container sees a volume.
#MountPoint: {
	path!: #Path
	// subPath mounts one file or directory of the volume.
	subPath?:  string
	readOnly?: bool
}

// #Mount is a directory in the container: one of secret, configMap, claim and
// emptyDir.
#Mount: {
	#MountPoint

	// secret and configMap name the source of a read-only volume.
	secret?:    #ObjectName
	configMap?: #ObjectName
	// claim names a PersistentVolumeClaim, whose data outlives the pod.
	claim?: #ObjectName
	// emptyDir is scratch space that is deleted with the pod.
	emptyDir?: {
		sizeLimit?: #Quantity
		medium?:    =~"^(|Memory|HugePages.*)$" | error("medium must be Memory, HugePages or HugePages-SIZE")
	}
	// populate fills an empty claim or emptyDir with the files that the image has at path,
	// and gives it their owner. It adds an init container that runs as root, and needs
	// sh, cp, ln, mv and rm in the image.
	populate?: bool
}

// _#Volume makes the API's form of a #Mount, which is written at.
_#Volume: {
	mount: _
	owner: _
	at:    string
	let Sources = [for k, _ in mount if k =~ "^(secret|configMap|claim|emptyDir)$" {k}]
	out: {
		if len(Sources) != 1 if owner != "" {error("\(at) needs exactly one of secret, configMap, claim and emptyDir")}
		if mount.populate != _|_ if mount.secret != _|_ || mount.configMap != _|_ {error("\(at).populate needs a claim or an emptyDir")}
		for k in Sources {
			if k == "secret" {secret: {secretName: mount.secret, ...}}
			if k == "configMap" {configMap: {name: mount.configMap, ...}}
			if k == "claim" {persistentVolumeClaim: {claimName: mount.claim, ...}}
			if k == "emptyDir" {emptyDir: mount.emptyDir}
		}
	}
}

// _#VolumeMounts converts #MountPoints by name.
_#VolumeMounts: {
	#mounts: _
	#compat: {...}
	let Compat = #compat
	out: [for n in (_#Keys & {#of: #mounts, #compat: Compat}).out let m = #mounts[n] {
		...
		name:      n
		mountPath: m.path
		if m.subPath != _|_ {subPath: m.subPath}
		if m.readOnly != _|_ {readOnly: m.readOnly}
		if m.readOnly == _|_ && #compat.readOnly == _|_ && (m.secret != _|_ || m.configMap != _|_) {readOnly: true}
	}, ...]
}
