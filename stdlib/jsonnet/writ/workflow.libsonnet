// A Workflow, and a suspended CronJob for each of its steps.

local c = import 'check.libsonnet';
local workload = import 'workload.libsonnet';

// task has what steps share with jobs: defaults, fields, job and checked.
function(name, spec, task)
  local at = 'workflow ' + std.toString(name);
  local named = c.name(at + '.name', name);
  local stepName(step) = named + '-' + step;

  local checkStep(at, step, v) =
    local fields = task.fields(stepName(step), v) { namespace:: null, after: c.list(c.name), fanOut: c.positive };
    local s = task.defaults { after: [] } + c.record(fields, ['image'])(at, v);
    if 'fanOut' in s && 'completions' in s then c.fail(at, 'fanOut excludes completions') else s;

  local s = { steps: {}, params: {}, suspend: false, keep: 3 } + c.record({
    namespace: c.name,
    steps(at, v): { [n]: checkStep(at + '.' + n, n, v[n]) for n in std.objectFields(c.map(c.name, c.object)(at, v)) },
    params: c.stringMap,
    schedule: c.string,
    timeZone: c.string,
    suspend: c.boolean,
    timeout: c.positive,
    startTimeout: c.positive,
    keep: c.whole(1, 10),
  })(at, spec);
  local place = { [if 'namespace' in s then 'namespace']: s.namespace };

  local stepDocuments(n) =
    local step = s.steps[n] + place;
    local w = workload.of('CronJob', stepName(n), step);
    local indexed = if 'fanOut' in step then { completionMode: 'Indexed', completions: step.fanOut, parallelism: step.fanOut } else {};
    task.checked(at + '.steps.' + n, step, w.documents {
      cronJob: {
        apiVersion: 'batch/v1',
        kind: 'CronJob',
        metadata: w.meta(stepName(n)),
        spec: {
          schedule: '@yearly',  // required, and never used
          suspend: true,
          successfulJobsHistoryLimit: s.keep,
          failedJobsHistoryLimit: s.keep,
          jobTemplate: { metadata: { labels: w.labels }, spec: indexed + task.job(step, w.template) },
        },
      },
    });

  task.checked(at, s, {
    steps: { [n]: stepDocuments(n) for n in std.objectFields(s.steps) },
    workflow: {
      apiVersion: 'writ.dev/v1alpha1',
      kind: 'Workflow',
      metadata: { name: named } + place,
      spec: { [f]: s[f] for f in ['schedule', 'timeZone'] if f in s } + {
        [if s.suspend then 'suspend']: true,
        [if 'timeout' in s then 'timeoutSeconds']: s.timeout,
        [if 'startTimeout' in s then 'startTimeoutSeconds']: s.startTimeout,
        [if s.params != {} then 'params']: s.params,
        historyLimit: s.keep,
        steps: {
          [n]: { cronJob: stepName(n), [if s.steps[n].after != [] then 'after']: s.steps[n].after }
          for n in std.objectFields(s.steps)
        },
      },
    },
  })
