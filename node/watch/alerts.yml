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
      - alert: TroupeWorkersStuck
        expr: max without (code) (troupe_condition{code=~"workers_stuck|hanging"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Threads of {{ $labels.instance }} do not return from their work"
          description: "'troupe top' names the actors."
      - alert: TroupeNodeNotReady
        expr: troupe_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "'troupe health' shows the reason."
      - alert: TroupeCrashLoop
        expr: sum without (instance) (increase(troupe_failures_total[2m])) > 5
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Actors of the kind {{ $labels.kind }} keep crashing"
          description: "'troupe top --by failures' names them."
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
