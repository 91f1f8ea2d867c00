# Alert rules for Prometheus. They need a scrape interval of at most a minute.
groups:
  - name: troupe
    rules:
      - alert: TroupeStoreDown
        expr: max without (code) (troupe_condition{code=~"paused|store_failing"}) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot use its store, so its actors wait"
          description: "'troupe status' shows the reason."
      - alert: TroupeStoreSlow
        expr: troupe_condition{code="store_slow"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.instance }} is slow"
          description: "'troupe top' shows how long commits take."
      - alert: TroupeStoreDamaged
        expr: troupe_condition{code="store_damaged"} == 1
        for: 0s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot read a stored state"
          description: "'troupe store check' lists the damage."
      - alert: TroupeCommitsLost
        # All nodes of a cluster have the condition, for a day.
        expr: max by (cluster, namespace, job) (troupe_condition{code="commits_lost"}) == 1
        for: 0s
        labels: { severity: critical }
        annotations:
          summary: "The database went back, and confirmed changes may be lost"
          description: "'troupe status' shows the span of time."
      - alert: TroupeWorkersStuck
        expr: max without (code) (troupe_condition{code=~"workers_stuck|hanging"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Threads of {{ $labels.instance }} do not return from their work"
          description: "'troupe top' names the actors."
      - alert: TroupeSplit
        expr: troupe_condition{code="split"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not reach another node that uses its store"
          description: "'troupe status' names that node, and 'troupe health' on its machine says why."
      - alert: TroupeNodeNotReady
        expr: troupe_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "'troupe health' shows the reason."
      - alert: TroupeKeysIgnored
        expr: troupe_condition{code="keys_ignored"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} ignores a file of its keys"
          description: "A revoked key may still work. 'troupe status' names the file."
      - alert: TroupeLinkBreaking
        # One burst of breaks keeps the condition for a minute.
        expr: troupe_condition{code="link_breaking"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} loses its connection to another node again and again"
          description: "Messages between the two are late or do not arrive. 'troupe status' names the node and the reason."
      - alert: TroupeWorkUnreadable
        expr: troupe_condition{code="work_unreadable"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has stored work that no node can read"
          description: "Deliveries, jobs or reminders wait for another program. 'troupe status' names the message and the cure."
      - alert: TroupeStoreDistant
        expr: troupe_condition{code="store_distant"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a much slower way to the store than the other nodes"
          description: "'troupe health' on its machine shows the time. Check its network."
      - alert: TroupeNodeFlaps
        # The condition pauses in each cut, and ends after 30 s as a member.
        expr: max_over_time(troupe_condition{code="unsteady"}[5m]) == 1
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps dropping out of the cluster"
          description: "Check its network, and whether its machine stalls."
      - alert: TroupeStartsFail
        expr: troupe_condition{code="starts_failing"} == 1
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Actors fail to start on {{ $labels.instance }}"
          description: "'troupe status' names one, and says what to do."
      - alert: TroupeCrashesOnFewNodes
        # Crashes on most nodes point at the program, and raise TroupeCrashLoop.
        expr: >-
          troupe_condition{code="crashing"} == 1
          and on (cluster, namespace, job) avg by (cluster, namespace, job) (troupe_condition{code="crashing"}) <= 0.5
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Actors keep crashing on {{ $labels.instance }}, but not on most nodes"
          description: "'troupe events' shows the errors. Mend that node, or run 'troupe node drain' for it."
      - alert: TroupeOverloaded
        expr: troupe_overloaded == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is overloaded by its {{ $labels.cause }}"
          description: "'troupe status' says how, and 'troupe top' names the busiest actors."
      - alert: TroupeCrashLoop
        # A failed job counts as a crash too, but has alerts of its own.
        expr: >-
          sum without (instance) (increase(troupe_failures_total[2m])) > 5
          unless on (cluster, namespace, job, kind) (
            sum by (cluster, namespace, job, kind) (increase(troupe_failures_total[2m]))
            <= 2 * sum by (cluster, namespace, job, kind) (label_replace(
              increase(troupe_work_failed_attempts_total[2m]) and troupe_pool_paused,
              "kind", "$1", "receiver", "(.*)"))
          )
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Actors of the kind {{ $labels.kind }} keep crashing"
          description: "'troupe top --by failures' names them."
      - alert: TroupeNamesDown
        # The condition moves with a name that starts nowhere, and pauses for seconds when it does.
        expr: max by (cluster, namespace, job) (max_over_time(troupe_condition{code="names_down"}[2m])) == 1
        for: 0s
        labels: { severity: critical }
        annotations:
          summary: "Started actors have not run for over a minute"
          description: "'troupe status' names them, and what each waits for. So does 'troupe why NAME'."
      - alert: TroupeDeadLetters
        expr: sum without (instance) (increase(troupe_kind_dead_letters_total[2m])) > 10
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Messages to the kind {{ $labels.kind }} end as {{ $labels.reason }}"
          description: "'troupe events' names receivers and senders."
      - alert: TroupeAsksFail
        expr: sum without (instance) (increase(troupe_asks_failed_total[2m])) > 10
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Asks from the kind {{ $labels.kind }} end as {{ $labels.reason }}"
          description: "'troupe top --by waiting' shows who waits for whom."
      - alert: TroupeDeliveriesPileUp
        expr: troupe_deliveries_waiting > 1000
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} messages of deliver() wait on {{ $labels.instance }}"
          description: "'troupe events' shows those that fail."
      - alert: TroupeJobsStuck
        expr: troupe_condition{code="jobs_stuck"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Jobs on {{ $labels.instance }} go on after they were asked to stop"
          description: >-
            Each keeps a thread, and /livez fails when these reach their limit. 'troupe status' says
            how many there are, and 'troupe why' of their pool names them. Restart the node, and make
            the handler check JobContext::stop_requested().
      - alert: TroupeProcessShortage
        expr: troupe_condition{code="process_shortage"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot start the processes of its jobs"
          description: "'troupe status' names the pool, and the limit of the system that is reached."
      # The rules below join the nodes of a cluster. They name the labels to keep, because Kubernetes
      # gives each pod several of its own.
      - alert: TroupeOldMember
        expr: max by (cluster, namespace, job) (troupe_condition{code="old_member"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A node of a release before 0.6.0 runs, and is refused
          description: "'troupe health' names it. Upgrade it to 0.6.0, or stop it. While it uses the store, no other node can start."
      - alert: TroupeWorkersInQuarantine
        expr: max by (cluster, namespace, job, receiver, site) (troupe_pool_quarantined)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.site }} is in quarantine: it fails jobs of {{ $labels.receiver }} that succeed elsewhere
          description: >-
            'troupe work ls --ended --failing --receiver {{ $labels.receiver }} --node {{ $labels.site }}'
            shows the errors. It gets only probes until one succeeds.
      - alert: TroupeJobsFailed
        # A batch keeps its failed jobs. Those of an actor have gone back to it, so only a counter has them.
        expr: >-
          sum by (cluster, namespace, job, receiver) (troupe_work_failed) > 0
          or sum by (cluster, namespace, job, receiver) (increase(troupe_work_given_up_total[15m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Jobs of {{ $labels.receiver }} have failed for good: {{ printf "%.0f" $value }}'
          description: >-
            'troupe work ls --failed --receiver {{ $labels.receiver }}' shows the errors. With the same
            options, 'troupe work retry' runs them again, and 'troupe work accept' gives them up.
      - alert: TroupeStageBlocked
        expr: sum by (cluster, namespace, job, receiver) (troupe_work_behind_failure) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Jobs for {{ $labels.receiver }} are stuck behind a batch that has failed, or has lost its submitter"
          description: >-
            'troupe work ls --behind-failure --receiver {{ $labels.receiver }}' names that batch. Retry or
            accept it, or repeat its submit.
      - alert: TroupeJobHangs
        # A long job may be silent. So that counts early only if its processes do not compute either.
        expr: >-
          max by (cluster, namespace, job, receiver) (
            troupe_work_idle_seconds > 30 * 60 or troupe_work_quiet_seconds > 6 * 60 * 60
          )
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A job of {{ $labels.receiver }} has made no progress for {{ $value | humanizeDuration }}"
          description: >-
            'troupe work ls --receiver {{ $labels.receiver }} --quiet-for 30m' names it and its node, and
            'troupe work logs' with its id shows its last words. Cancel it, and give such jobs a timeout.
      - alert: TroupeWorkOld
        # A job that only runs for long is no backlog. So the age of all work counts only where jobs
        # keep failing, and for deliveries, whose receivers lack the series troupe_pool_paused.
        expr: >-
          max by (cluster, namespace, job, receiver) (
            troupe_work_oldest_waiting_seconds > 30 * 60
            or (troupe_work_oldest_seconds > 30 * 60 and avg_over_time(troupe_work_failing[5m]) > 0.5)
            or (troupe_work_oldest_seconds > 30 * 60 unless on (cluster, namespace, job, receiver) troupe_pool_paused)
          )
          unless on (cluster, namespace, job, receiver) troupe_pool_paused == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Work for {{ $labels.receiver }} is unfinished after {{ $value | humanizeDuration }}"
          description: >-
            'troupe work ls --receiver {{ $labels.receiver }}' shows what waits, runs and fails. If it only
            waits, add workers.
      - alert: TroupeWorkFailing
        # More than ten attempts, and more than one for each ten replies.
        expr: >-
          sum by (cluster, namespace, job, receiver) (increase(troupe_work_failed_attempts_total[5m])) > 10
          unless
          sum by (cluster, namespace, job, receiver) (increase(troupe_work_failed_attempts_total[5m])) * 10
          <= sum by (cluster, namespace, job, receiver) (increase(troupe_work_ended_total{outcome="replied"}[5m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Work for {{ $labels.receiver }} keeps failing"
          description: >-
            'troupe work ls --receiver {{ $labels.receiver }}' shows the errors. When the cause is mended,
            'troupe work retry --failing' ends the pauses.
      - alert: TroupeWorkStalled
        # Quick jobs and deliveries are seldom seen running, so an end or a failure counts as a run.
        expr: >-
          sum by (cluster, namespace, job, receiver) (troupe_work_waiting + troupe_work_failing) > 0
          unless on (cluster, namespace, job, receiver) (
            troupe_work_running > 0
            or increase(troupe_work_ended_total[5m]) > 0
            or increase(troupe_work_failed_attempts_total[5m]) > 0
            or troupe_pool_paused == 1
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.receiver }} is stalled: work waits, and none of it runs"
          description: >-
            'troupe why {{ $labels.receiver }}' says whether any node has a worker for it. If none has,
            start one, or cancel the work with 'troupe work cancel', its --kind and its --receiver.
      - alert: TroupeWorkPaused
        # A pause silences the alerts about old and stalled work, so one that is forgotten has its own.
        expr: >-
          max by (cluster, namespace, job, receiver) (troupe_pool_paused > 0 or troupe_work_paused > 0)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Jobs for {{ $labels.receiver }} have been paused for an hour"
          description: >-
            'troupe work ls' shows the paused pool or batch, and 'troupe work resume' lets it go on.
      - alert: TroupeScheduleFailing
        # For the schedules of clients. A pause of their pool explains a skip.
        expr: >-
          max by (cluster, namespace, job, schedule, receiver) (
            troupe_schedule_trouble{trouble!="skipped"}
            or (troupe_schedule_trouble unless on (cluster, namespace, job, receiver) troupe_pool_paused == 1)
          )
        for: 0s
        labels: { severity: warning, owner: client }
        annotations:
          summary: "The schedule {{ $labels.schedule }} fails, or does not run"
          description: "'troupe schedule show {{ $labels.schedule }}' shows its runs, their stages and the cause."
      - alert: TroupeScheduleFailing
        # For those inside actors. A counter appears with its first run, which increase() alone would miss.
        expr: >-
          sum by (cluster, namespace, job, kind, outcome) (
            increase(troupe_schedule_runs_total{outcome!="succeeded",kind!="system/schedule/*"}[1h]) > 0
            or (
              troupe_schedule_runs_total{outcome!="succeeded",kind!="system/schedule/*"} > 0
              unless last_over_time(troupe_schedule_runs_total[1h] offset 1h)
            )
          )
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "A schedule of the kind {{ $labels.kind }} has {{ $labels.outcome }} in the last hour"
          description: >-
            'troupe work ls --kind reminder' shows how the last run of each schedule has ended, and
            'troupe work run' runs one now.
