package app

// #Workflow runs steps in dependency order, on request ('writ run NAME') or on a
// schedule. One run is active at a time.
#Workflow: {
	// name is the name of the Workflow. The documents of a step are named NAME-STEP.
	name!: #Name
	// namespace is the namespace of all documents.
	namespace?: #Name
	// steps are by name.
	steps: [#Name]: #Step
	// params has each parameter's default. Steps get them as environment variables.
	params: [string]: string
	// schedule is a cron expression or a macro, as in #CronJob.
	schedule?: string
	// timeZone is the schedule's time zone, such as "Europe/Berlin".
	timeZone?: string
	// suspend stops scheduled runs from starting.
	suspend: *false | bool | error("suspend must be true or false")
	// timeout is the deadline of a run in seconds. A retry has a new one.
	timeout?: #Positive
	// startTimeout is how many seconds a step may wait for a pod to start: 600 by default.
	startTimeout?: #Positive
	// keep is how many finished runs are kept.
	keep: *3 | (int & >=1 & <=10) | error("keep must be an integer from 1 to 10")

	steps: [Step=string]: {
		"name": "\(name)-\(Step)"
		if namespace != _|_ {"namespace": namespace}
		if namespace == _|_ {"namespace"?: error("set the namespace of the workflow, not of a step")}
		_keep: keep
	}

	// documents has the Workflow. Each step has its own documents.
	documents: workflow: {
		...
		apiVersion: "writ.dev/v1alpha1"
		kind:       "Workflow"
		metadata: {
			...
			"name": name
			if namespace != _|_ {"namespace": namespace}
		}
		spec: {
			...
			if schedule != _|_ {"schedule": schedule}
			if timeZone != _|_ {"timeZone": timeZone}
			if suspend {"suspend": true}
			if timeout != _|_ {timeoutSeconds: timeout}
			if startTimeout != _|_ {startTimeoutSeconds: startTimeout}
			if len(params) > 0 {"params": params}
			historyLimit: keep
			"steps": {
				...
				for n, s in steps {
					(n): {
						cronJob: s.name
						if len(s.after) > 0 {after: s.after}
					}
				}
			}
		}
	}
}

// #Step is a step of a #Workflow, with its own dependencies and bindings. It renders
// as a suspended CronJob, from which each run makes a Job.
#Step: {
	#Task

	// after names the steps that must succeed first.
	after: [...#Name]
	// fanOut runs that many pods, each with its own JOB_COMPLETION_INDEX from 0. They
	// run at once, unless parallelism is lower. It excludes completions.
	fanOut?: #Positive

	name:         _
	completions?: _
	parallelism?: _
	_kind:        "CronJob"
	_keep:        int
	_meta:        _
	_job: {
		...
		if fanOut != _|_ {
			completionMode: "Indexed"
			"completions":  fanOut
			if parallelism == _|_ {"parallelism": fanOut}
		}
	}
	documents: {
		...
		if fanOut != _|_ if completions != _|_ {error("fanOut excludes completions")}
		cronJob: {
			...
			apiVersion: "batch/v1"
			kind:       "CronJob"
			metadata: _meta & {"name": name}
			spec: {
				...
				schedule:                   "@yearly" // required, and never used
				suspend:                    true
				successfulJobsHistoryLimit: _keep
				failedJobsHistoryLimit:     _keep
				jobTemplate: {
					...
					if _meta.labels != _|_ {metadata: {labels: _meta.labels, ...}}
					spec: _job
				}
			}
		}
	}
}
