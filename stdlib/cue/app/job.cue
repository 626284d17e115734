package app

// #Job runs pods to completion.
#Job: {
	#Task
	name:  _
	_kind: "Job"
	_meta: _
	_job:  _
	documents: {
		...
		job: {
			...
			apiVersion: "batch/v1"
			kind:       "Job"
			metadata: _meta & {"name": name}
			spec: _job
		}
	}
}

// #CronJob runs a Job on a schedule.
#CronJob: {
	#Task

	// name is the name of all documents. Job names are 11 characters longer.
	name: =~"^.{1,52}$" | error("the name of a CronJob has at most 52 characters: its jobs have longer ones")

	// schedule is a cron expression (minute, hour, day of month, month, day of
	// week) or a macro such as "@daily".
	schedule!: =~"^[ \t\n]*[^ \t\n]+([ \t\n]+[^ \t\n]+){4}[ \t\n]*$|^@[a-z]+$|^@every ." |
		error("a schedule has five fields, such as \"0 3 * * *\", or is a macro such as \"@daily\" or \"@every 2h\"")
	// timeZone is the schedule's time zone, such as "Europe/Berlin".
	timeZone?: =~"^[A-Za-z][-+_/A-Za-z0-9]*$" | error("a time zone is a name such as \"Europe/Berlin\"")
	// concurrency is the concurrency policy: while the previous Job is running,
	// the new one is skipped, runs concurrently, or replaces it.
	concurrency: *"Forbid" | "Allow" | "Replace" | error("concurrency must be \"Forbid\", \"Allow\" or \"Replace\"")
	// startingDeadline is how many seconds late a job may still start.
	startingDeadline?: #Seconds
	// suspend stops new Jobs from starting.
	suspend: *false | bool | error("suspend must be true or false")
	// keep sets the history limits for finished Jobs.
	keep?: {
		succeeded?: #Count
		failed?:    #Count
	}

	_kind:   "CronJob"
	_compat: _
	_meta:   _
	_job:    _
	documents: {
		...
		cronJob: {
			...
			apiVersion: "batch/v1"
			kind:       "CronJob"
			metadata: _meta & {"name": name}
			spec: {
				...
				"schedule": schedule
				if timeZone != _|_ {"timeZone": timeZone}
				if _compat.concurrency == _|_ || concurrency != "Forbid" {concurrencyPolicy: concurrency}
				if startingDeadline != _|_ {startingDeadlineSeconds: startingDeadline}
				if suspend {"suspend": true}
				if keep.succeeded != _|_ {successfulJobsHistoryLimit: keep.succeeded}
				if keep.failed != _|_ {failedJobsHistoryLimit: keep.failed}
				jobTemplate: {
					...
					if _meta.labels != _|_ {metadata: {labels: _meta.labels, ...}}
					spec: _job
				}
			}
		}
	}
}

// #Task is what #Job and #CronJob have in common.
#Task: {
	#Workload

	// retries is the backoff limit: how often a failed pod is retried.
	retries: *3 | (int & >=0 & <=2147483647) | error("retries must be an integer, 0 or more")
	// timeout is the deadline in seconds, including all retries.
	timeout?: #Seconds
	// completions is how many pods must succeed, parallelism how many run at
	// once. Both are 1 by default.
	completions?: #Count
	parallelism?: #Count
	// restart is the restart policy: "Never" replaces a failed pod and keeps
	// its logs; "OnFailure" restarts the container in the same pod.
	restart: *"Never" | "OnFailure" | error("restart must be \"Never\" or \"OnFailure\"")
	// tier "batch" runs the pods in what services request and do not use. They
	// have the lowest priority and are evicted first, which costs no retry.
	tier?: "batch" | error("tier must be \"batch\"")

	_pod: {restartPolicy: restart, ...}
	_template: _
	_compat:   _
	_job: {
		...
		if _compat.retries == _|_ || retries != 3 {backoffLimit: retries}
		if timeout != _|_ {activeDeadlineSeconds: timeout}
		if completions != _|_ {"completions": completions}
		if parallelism != _|_ {"parallelism": parallelism}
		template: _template
		if tier != _|_ {template: {metadata: {annotations: {"writ.dev/tier": tier, ...}, ...}, ...}}
	}
}
