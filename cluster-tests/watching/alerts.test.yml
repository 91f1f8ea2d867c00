rule_files: [../../node/monitoring/alerts.yml]
evaluation_interval: 30s
tests:
  - name: what passes quickly raises no alert
    interval: 15s
    input_series:
      - { series: 'troupe_condition{code="paused"}', values: 0 1 0x80 }
      - { series: 'troupe_condition{code="store_slow"}', values: 0 1 1 0x80 }
      - { series: 'troupe_condition{code="workers_stuck"}', values: 0 1 0x80 }
      - { series: 'troupe_condition{code="split"}', values: 0 1 1 0x80 }
      - { series: troupe_ready, values: 0x8 1x80 }
      - { series: 'troupe_overloaded{cause="store"}', values: 1x8 0x80 }
      - { series: 'troupe_failures_total{kind="a"}', values: 0x8 3x80 }
      - { series: 'troupe_kind_dead_letters_total{kind="a",reason="stopped"}', values: 0x8 500x80 }
      - { series: 'troupe_asks_failed_total{kind="a",reason="expired"}', values: 0x8 500x80 }
      - { series: troupe_deliveries_waiting, values: 0 5000x8 0x80 }
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []
  - name: what lasts raises its alert
    interval: 15s
    input_series:
      - { series: 'troupe_condition{code="paused"}', values: 1x80 }
      - { series: 'troupe_condition{code="store_slow"}', values: 1x80 }
      - { series: 'troupe_condition{code="store_damaged"}', values: 1x80 }
      - { series: 'troupe_condition{code="hanging"}', values: 1x80 }
      - { series: 'troupe_condition{code="split"}', values: 1x80 }
      - { series: troupe_ready, values: 0x80 }
      - { series: 'troupe_overloaded{cause="store"}', values: 1x80 }
      - { series: 'troupe_failures_total{kind="a"}', values: 0+2x80 }
      - { series: 'troupe_kind_dead_letters_total{kind="a",reason="stopped"}', values: 0+9x80 }
      - { series: 'troupe_asks_failed_total{kind="a",reason="expired"}', values: 0+9x80 }
      - { series: troupe_deliveries_waiting, values: 5000x80 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeStoreDown"}', value: 1 }
          - { labels: '{alertname="TroupeStoreSlow"}', value: 1 }
          - { labels: '{alertname="TroupeStoreDamaged"}', value: 1 }
          - { labels: '{alertname="TroupeWorkersStuck"}', value: 1 }
          - { labels: '{alertname="TroupeSplit"}', value: 1 }
          - { labels: '{alertname="TroupeNodeNotReady"}', value: 1 }
          - { labels: '{alertname="TroupeOverloaded"}', value: 1 }
          - { labels: '{alertname="TroupeCrashLoop"}', value: 1 }
          - { labels: '{alertname="TroupeDeadLetters"}', value: 1 }
          - { labels: '{alertname="TroupeAsksFail"}', value: 1 }
          - { labels: '{alertname="TroupeDeliveriesPileUp"}', value: 1 }
  - name: a half-broken node is named
    interval: 1m
    input_series:
      - { series: 'troupe_condition{code="store_distant",instance="a"}', values: 1x10 }
      - { series: 'troupe_condition{code="unsteady",instance="a"}', values: 0 1 0 0 1 0 0 1 0 0 0 }
      - { series: 'troupe_condition{code="starts_failing",instance="a"}', values: 1x10 }
      - { series: 'troupe_condition{code="starts_failing",instance="b"}', values: 0x7 1 1 0 }
      - { series: 'troupe_condition{code="crashing",job="one",instance="a"}', values: 1x10 }
      - { series: 'troupe_condition{code="crashing",job="one",instance="b"}', values: 0x10 }
      - { series: 'troupe_condition{code="crashing",job="all",instance="c"}', values: 1x10 }
      - { series: 'troupe_condition{code="crashing",job="all",instance="d"}', values: 1x10 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="TroupeStoreDistant",instance="a"}', value: 1 }
          - { labels: '{alertname="TroupeNodeFlaps",instance="a"}', value: 1 }
          - { labels: '{alertname="TroupeStartsFail",instance="a"}', value: 1 }
          - { labels: '{alertname="TroupeCrashesOnFewNodes",instance="a"}', value: 1 }
  - name: lost commits raise one alert for the cluster
    interval: 1m
    input_series:
      - { series: 'troupe_condition{code="commits_lost",job="one",instance="a"}', values: 0 1 }
      - { series: 'troupe_condition{code="commits_lost",job="one",instance="b"}', values: 0 1 }
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="TroupeCommitsLost",severity="critical"}', value: 1 }
  - name: a file of keys that stays faulty raises an alert
    interval: 1m
    input_series:
      - { series: 'troupe_condition{code="keys_ignored",instance="a"}', values: 0 1 1 }
      - { series: 'troupe_condition{code="keys_ignored",instance="b"}', values: 0 1 0 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="TroupeKeysIgnored",instance="a"}', value: 1 }
  - name: a link that keeps breaking raises an alert, and one burst of breaks does not
    interval: 1m
    input_series:
      - { series: 'troupe_condition{code="link_breaking",instance="a"}', values: 0 1 1 1 }
      - { series: 'troupe_condition{code="link_breaking",instance="b"}', values: 0 1 1 0 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="TroupeLinkBreaking",instance="a"}', value: 1 }
  - name: stored work stays unreadable
    interval: 1m
    input_series:
      - { series: 'troupe_condition{code="work_unreadable",instance="a"}', values: 0 1 1 1 }
      - { series: 'troupe_condition{code="work_unreadable",instance="b"}', values: 0 1 1 0 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="TroupeWorkUnreadable",instance="a"}', value: 1 }
  - name: healthy work raises no alert
    interval: 1m
    input_series:
      # One node has the waiting jobs, and another one the running job.
      - { series: 'troupe_work_waiting{receiver="long",instance="a",pod="a"}', values: 900x25 }
      - { series: 'troupe_work_failing{receiver="long",instance="a",pod="a"}', values: 0x25 }
      - { series: 'troupe_work_running{receiver="long",instance="a",pod="a"}', values: 0x25 }
      - { series: 'troupe_work_running{receiver="long",instance="b",pod="b"}', values: 1x25 }
      - { series: 'troupe_work_oldest_seconds{receiver="long"}', values: 0+60x25 }
      # No job is seen running, and one attempt in fifty fails.
      - { series: 'troupe_work_waiting{receiver="quick"}', values: 5x25 }
      - { series: 'troupe_work_failing{receiver="quick"}', values: 2x25 }
      - { series: 'troupe_work_running{receiver="quick"}', values: 0x25 }
      - { series: 'troupe_work_ended_total{receiver="quick",outcome="replied"}', values: 0+1000x25 }
      - { series: 'troupe_work_failed_attempts_total{receiver="quick"}', values: 0+20x25 }
      # Its workers start within three minutes, and fail once.
      - { series: 'troupe_work_waiting{receiver="late"}', values: 0 9 9 9 0x21 }
      - { series: 'troupe_work_failing{receiver="late"}', values: 0x25 }
      - { series: 'troupe_work_failed_attempts_total{receiver="late"}', values: 0x4 500x20 }
      - { series: 'troupe_condition{code="jobs_stuck"}', values: 0 1 1 0x22 }
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[25m])
        eval_time: 25m
        exp_samples: []
  - name: troubled work raises one alert for each cause
    interval: 1m
    input_series:
      - { series: 'troupe_condition{code="jobs_stuck",instance="a"}', values: 1x25 }
      - { series: 'troupe_pool_quarantined{receiver="gpu",site="n2",instance="a"}', values: 1x25 }
      - { series: 'troupe_work_oldest_seconds{receiver="old",instance="a"}', values: 7200x25 }
      - { series: 'troupe_work_oldest_seconds{receiver="old",instance="b"}', values: 3600x25 }
      - { series: 'troupe_work_waiting{receiver="absent",instance="a"}', values: 9x25 }
      - { series: 'troupe_work_failing{receiver="absent",instance="a"}', values: 0x25 }
      - { series: 'troupe_work_running{receiver="absent",instance="a"}', values: 0x25 }
      - { series: 'troupe_work_running{receiver="absent",namespace="other"}', values: 4x25 }
      # No job has ever replied.
      - { series: 'troupe_work_waiting{receiver="broken"}', values: 0x25 }
      - { series: 'troupe_work_failing{receiver="broken"}', values: 9x25 }
      - { series: 'troupe_work_failed_attempts_total{receiver="broken"}', values: 0+9x25 }
      - { series: 'troupe_work_failed_attempts_total{receiver="flaky"}', values: 0+50x25 }
      - { series: 'troupe_work_ended_total{receiver="flaky",outcome="replied"}', values: 0+100x25 }
    promql_expr_test:
      - expr: count by (alertname, receiver) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="TroupeJobsStuck"}', value: 1 }
          - { labels: '{alertname="TroupeWorkersInQuarantine",receiver="gpu"}', value: 1 }
          - { labels: '{alertname="TroupeWorkOld",receiver="old"}', value: 1 }
          - { labels: '{alertname="TroupeWorkStalled",receiver="absent"}', value: 1 }
          - { labels: '{alertname="TroupeWorkFailing",receiver="broken"}', value: 1 }
          - { labels: '{alertname="TroupeWorkFailing",receiver="flaky"}', value: 1 }
    alert_rule_test:
      - alertname: TroupeWorkOld
        eval_time: 25m
        exp_alerts:
          - exp_labels: { receiver: old, severity: warning }
            exp_annotations:
              summary: Work for old is unfinished after 2h 0m 0s
              description: >-
                'troupe work ls --receiver old' shows what waits, runs and fails. If it only waits, add workers.
  - name: a pause is no stall, but one that lasts is named
    interval: 1m
    input_series:
      - { series: 'troupe_work_waiting{receiver="mailers",instance="a"}', values: 9x70 }
      - { series: 'troupe_work_failing{receiver="mailers",instance="a"}', values: 0x70 }
      - { series: 'troupe_work_oldest_seconds{receiver="mailers",instance="a"}', values: 0+60x70 }
      - { series: 'troupe_pool_paused{receiver="mailers",instance="a"}', values: 1x70 }
      - { series: 'troupe_pool_paused{receiver="mailers",instance="b"}', values: 1x70 }
      # Only a batch of this pool is paused.
      - { series: 'troupe_pool_paused{receiver="tiles",instance="a"}', values: 0x70 }
      - { series: 'troupe_work_paused{receiver="tiles",instance="a"}', values: 5x70 }
      - { series: 'troupe_pool_paused{receiver="free",instance="a"}', values: 0x70 }
      - { series: 'troupe_work_paused{receiver="free",instance="a"}', values: 0x70 }
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[55m])
        eval_time: 55m
        exp_samples: []
      - expr: count by (alertname, receiver) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="TroupeWorkPaused",receiver="mailers"}', value: 1 }
          - { labels: '{alertname="TroupeWorkPaused",receiver="tiles"}', value: 1 }
  - name: one bad run of a schedule raises an alert for an hour
    interval: 1m
    input_series:
      - { series: 'troupe_schedule_runs_total{kind="good",outcome="succeeded"}', values: 0+1x300 }
      - { series: 'troupe_schedule_runs_total{kind="good",outcome="failed"}', values: 0x300 }
      # The node's first run of this schedule is refused.
      - { series: 'troupe_schedule_runs_total{kind="first",outcome="refused"}', values: _x130 1x170 }
      - { series: 'troupe_schedule_runs_total{kind="later",outcome="failed"}', values: 0x129 1x170 }
    promql_expr_test:
      - expr: count by (alertname, kind, outcome) (ALERTS{alertstate="firing"})
        eval_time: 180m
        exp_samples:
          - { labels: '{alertname="TroupeScheduleFailing",kind="first",outcome="refused"}', value: 1 }
          - { labels: '{alertname="TroupeScheduleFailing",kind="later",outcome="failed"}', value: 1 }
      - expr: ALERTS
        eval_time: 200m
        exp_samples: []
  - name: long, delayed and paused work is healthy
    interval: 1m
    input_series:
      # It computes in silence.
      - { series: 'troupe_work_oldest_seconds{receiver="long"}', values: 7200+60x50 }
      - { series: 'troupe_work_quiet_seconds{receiver="long"}', values: 7200+60x50 }
      - { series: 'troupe_work_idle_seconds{receiver="long"}', values: 9x50 }
      - { series: 'troupe_work_oldest_waiting_seconds{receiver="long"}', values: 0x50 }
      - { series: 'troupe_work_failing{receiver="long"}', values: 0x9 1 0x40 }
      - { series: 'troupe_pool_paused{receiver="long"}', values: 0x50 }
      - { series: 'troupe_work_scheduled{receiver="long"}', values: 5x50 }
      - { series: 'troupe_work_blocked{receiver="long"}', values: 5x50 }
      - { series: 'troupe_pool_paused{receiver="held"}', values: 1x50 }
      - { series: 'troupe_work_oldest_waiting_seconds{receiver="held"}', values: 0+60x50 }
      - { series: 'troupe_schedule_trouble{schedule="s",receiver="held",trouble="skipped"}', values: 1x50 }
      # One command in a hundred fails, and its retry succeeds.
      - { series: 'troupe_failures_total{kind="busy"}', values: 0+10x50 }
      - { series: 'troupe_pool_paused{receiver="busy"}', values: 0x50 }
      - { series: 'troupe_work_failed_attempts_total{receiver="busy"}', values: 0+10x50 }
      - { series: 'troupe_work_ended_total{receiver="busy",outcome="replied"}', values: 0+1000x50 }
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[50m])
        eval_time: 50m
        exp_samples: []
  - name: each incident names what is at fault, and ends with the repair
    interval: 1m
    input_series:
      - { series: 'troupe_pool_quarantined{receiver="gpu",site="n2",instance="a"}', values: 1x40 stale }
      - { series: 'troupe_condition{code="quarantine",instance="a"}', values: 1x40 0x9 }
      - { series: 'troupe_condition{code="process_shortage",instance="b"}', values: 1x40 0x9 }
      - { series: 'troupe_pool_paused{receiver="mail"}', values: 0x50 }
      - { series: 'troupe_work_failed{receiver="mail"}', values: 0+1x40 0x9 }
      - { series: 'troupe_work_ended_total{receiver="mail",outcome="attempts_used"}', values: 0+1x40 40x9 }
      - { series: 'troupe_pool_paused{receiver="retried-at-once"}', values: 0x50 }
      - { series: 'troupe_work_ended_total{receiver="retried-at-once",outcome="timed_out"}', values: 0x26 1x23 }
      - { series: 'troupe_work_given_up_total{receiver="of-actors"}', values: 0x26 1x23 }
      - { series: 'troupe_work_behind_failure{receiver="report"}', values: 1x40 0x9 }
      - { series: 'troupe_work_idle_seconds{receiver="encode"}', values: 0+60x40 stale }
      - { series: 'troupe_work_quiet_seconds{receiver="spin"}', values: 21000+60x40 stale }
      - { series: 'troupe_work_oldest_waiting_seconds{receiver="slow"}', values: 0+60x40 0x9 }
      - { series: 'troupe_pool_paused{receiver="poisoned"}', values: 0x50 }
      - { series: 'troupe_work_oldest_seconds{receiver="poisoned"}', values: 0+60x40 0x9 }
      - { series: 'troupe_work_failing{receiver="poisoned"}', values: 1x40 0x9 }
      - { series: 'troupe_schedule_trouble{schedule="s",receiver="p",trouble="skipped",instance="a"}', values: 1x40 stale }
      - { series: 'troupe_schedule_trouble{schedule="s",receiver="p",trouble="skipped",instance="b"}', values: 1x40 stale }
      - { series: 'troupe_schedule_runs_total{kind="system/schedule/*",outcome="refused"}', values: 0+1x40 40x9 }
    promql_expr_test:
      - expr: count by (alertname, receiver, site, schedule, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="TroupeWorkersInQuarantine",receiver="gpu",site="n2"}', value: 1 }
          - { labels: '{alertname="TroupeProcessShortage",instance="b"}', value: 1 }
          - { labels: '{alertname="TroupeJobsFailed",receiver="mail"}', value: 1 }
          - { labels: '{alertname="TroupeJobsFailed",receiver="of-actors"}', value: 1 }
          - { labels: '{alertname="TroupeStageBlocked",receiver="report"}', value: 1 }
          - { labels: '{alertname="TroupeJobHangs",receiver="encode"}', value: 1 }
          - { labels: '{alertname="TroupeJobHangs",receiver="spin"}', value: 1 }
          - { labels: '{alertname="TroupeWorkOld",receiver="slow"}', value: 1 }
          - { labels: '{alertname="TroupeWorkOld",receiver="poisoned"}', value: 1 }
          - { labels: '{alertname="TroupeScheduleFailing",schedule="s",receiver="p"}', value: 1 }
      - expr: count by (alertname, receiver, site, schedule, instance) (ALERTS{alertstate="firing"})
        eval_time: 42m
        exp_samples: []
  - name: a name that is down raises one alert, also while it moves between nodes
    interval: 30s
    input_series:
      - { series: 'troupe_condition{code="names_down",instance="a"}', values: 0 0 1 1 0x20 }
      - { series: 'troupe_condition{code="names_down",instance="b"}', values: 0x5 1 1 0x16 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30s
        exp_samples: []
      - expr: count_over_time(ALERTS{alertstate="firing"}[3m15s])
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="TroupeNamesDown",alertstate="firing",severity="critical"}', value: 7 }
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples: []
  - name: a node of an old release raises one alert, however many nodes refuse it
    interval: 1m
    input_series:
      - { series: 'troupe_condition{code="old_member",instance="a"}', values: 1x5 }
      - { series: 'troupe_condition{code="old_member",instance="b"}', values: 1x5 }
    promql_expr_test:
      - expr: count by (alertname, receiver, site, schedule, instance) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname, receiver, site, schedule, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="TroupeOldMember"}', value: 1 }
