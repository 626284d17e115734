package app

// #Instance declares a database, a queue or another instance of a class. Its name
// identifies its data, so its apps can be renamed, added and removed.
//
//	database: app.#Instance & {name: "db", class: "postgres", params: storage: "20Gi"}
//	web: app.#App & {
//		name:  "web"
//		image: "web:1"
//		dependencies: db: {use: database, env: DATABASE_URL: "uri"}
//	}
#Instance: {
	// name is the name of the instance, its Service and its claim.
	name!: #Name
	// namespace is the namespace of the instance and of its apps. It defaults to
	// the environment's or the project's.
	namespace?: #Name
	// class names a ServiceClass, such as "postgres".
	class!: #Name
	// version is the server's version, such as "18". It defaults to the class's.
	version?: string | error("a version is a string, such as \"18\"")
	// image replaces the server's image, such as with one that has an extension.
	image?: #Image
	// params are the parameters that the class defines, such as storage.
	params?: {...}
	// deletionPolicy is "delete" to delete the data when the instance is removed.
	deletionPolicy?: "retain" | "delete" | error("deletionPolicy must be \"retain\" or \"delete\"")
	// labels are added to the document.
	labels: [string]: string

	// documents are the rendered objects. They are open: set here any field
	// that the options above do not cover.
	documents: {
		...
		_check: [for k, d in documents if d.apiVersion == _|_ {(_#CheckOverride & {#key: k, #documents: documents}).out}]
		instance: {
			apiVersion: "writ.dev/v1alpha1"
			kind:       "ServiceInstance"
			metadata: {
				...
				"name": name
				if namespace != _|_ {"namespace": namespace}
				if len(labels) > 0 {"labels": labels}
			}
			spec: {
				...
				"class": class
				if version != _|_ {"version": version}
				if image != _|_ {"image": image}
				if params != _|_ {"params": params}
				if deletionPolicy != _|_ {"deletionPolicy": deletionPolicy}
			}
		}
	}
}

// _#UseTarget makes the target of a Dependency from an #Instance or its name.
_#UseTarget: {
	#use:  _
	#meta: _
	#at:   string
	out: {
		...
		if (#use & {...}) == _|_ {use: #use}
		if (#use & {...}) != _|_ {
			use:   #use.name
			class: #use.class
			if #use.namespace != _|_ if [if #meta.namespace != _|_ {#meta.namespace}, ""][0] != #use.namespace {
				error("\(#at): the instance serves only the namespace \(#use.namespace), so set that namespace here too")
			}
		}
	}
}

// #Migration is a command that must succeed before each new version of an app starts. It
// runs as the hook NAME-migrate, with the app's image, configuration and dependencies.
#Migration: {
	// command replaces the app's command and args.
	command!: [string, ...string]
	// retries is how often a failed pod is retried. The default is 3.
	retries?: #Count
	// timeout is the deadline in seconds, including all retries.
	timeout?: #Seconds
}

// _#MigrationDocuments makes the documents of an app's migration. #options are the options
// that it takes from the app.
_#MigrationDocuments: {
	#name:    _
	#spec:    _
	#options: _
	#labels:  _
	out: {
		for n, d in #options.dependencies if d.class != _|_ if d.use == _|_ && d.offer == _|_ {
			if [if d.instance != _|_ {d.instance != "shared"}, true][0] {
				error("migrate would not get the instance of dependencies.\(n): declare app.#Instance & {name: \"\(#name)-\(n)\", class: \"\(d.class)\"}, and refer to it with use")
			}
		}
		(#Job & {
			for k, v in #options {(k): v}
			for k, v in #spec if k == "command" || k == "retries" || k == "timeout" {(k): v}
			name: "\(#name)-migrate"
			for k, v in #labels if k != "app.kubernetes.io/name" {labels: (k): v}
			documents: job: metadata: annotations: {"helm.sh/hook": "pre-install,pre-upgrade", ...}
		}).documents
	}
}
