rule_files: [../../node/watch/alerts.yml]
evaluation_interval: 15s
tests:
  - name: what passes quickly raises no alert
    interval: 15s
    input_series:
      - { series: 'troupe_condition{code="paused"}', values: 0 1 0x80 }
      - { series: 'troupe_condition{code="store_slow"}', values: 0 1 1 0x80 }
      - { series: 'troupe_condition{code="workers_stuck"}', values: 0 1 0x80 }
      - { series: troupe_ready, values: 0x8 1x80 }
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
      - { series: troupe_ready, values: 0x80 }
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
          - { labels: '{alertname="TroupeNodeNotReady"}', value: 1 }
          - { labels: '{alertname="TroupeCrashLoop"}', value: 1 }
          - { labels: '{alertname="TroupeDeadLetters"}', value: 1 }
          - { labels: '{alertname="TroupeAsksFail"}', value: 1 }
          - { labels: '{alertname="TroupeDeliveriesPileUp"}', value: 1 }
