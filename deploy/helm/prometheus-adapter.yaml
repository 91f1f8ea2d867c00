# Values for the chart of prometheus-adapter. They give Kubernetes the metric troupe_jobs.
#
# Running jobs count, or the autoscaler would remove busy pods as soon as none waits. Failing jobs
# do not, because more pods would not mend them. Nor do those that wait in a paused pool.
rules:
  external:
    - seriesQuery: troupe_work_waiting{namespace!=""}
      name: {as: troupe_jobs}
      resources:
        overrides:
          namespace: {resource: namespace}
      metricsQuery: sum((troupe_work_waiting{<<.LabelMatchers>>} + troupe_work_running{<<.LabelMatchers>>} unless troupe_pool_paused == 1) or troupe_work_running{<<.LabelMatchers>>})
