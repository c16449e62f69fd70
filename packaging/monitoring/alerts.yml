# Alerts on the output of "ha-manager metrics", for the rule_files of Prometheus.
#
# Every node exports the state of the whole cluster. So an alert takes the maximum over the nodes, and fires
# once. It goes only by nodes whose metrics are fresh: the node exporter serves an old file for ever.
#
# The checks of 'ha-manager doctor' decide what is wrong, and pveha_finding names the alert for each finding that is not
# accepted. The rules add how long it has to last. They need release 0.21 or later on the nodes.
groups:
  - name: pve-ha
    rules:
      - record: instance:pveha_up:fresh
        expr: pveha_up == 1 and time() - pveha_timestamp_seconds < 120

      - record: instance:pveha_finding:fresh
        expr: pveha_finding and on (instance) instance:pveha_up:fresh

      # Of every check that has no alert of its own

      - alert: PveHaCritical
        expr: max by (cluster, check, node) (instance:pveha_finding:fresh{alert="PveHaCritical"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The HA check {{ $labels.check }} is critical in {{ $labels.cluster }}"
          description: "'ha-manager doctor' on {{ or $labels.node \"each node\" }} says what is wrong, and what to do."

      - alert: PveHaWarning
        expr: max by (cluster, check, node) (instance:pveha_finding:fresh{alert="PveHaWarning"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The HA check {{ $labels.check }} warns in {{ $labels.cluster }}"
          description: "'ha-manager doctor' on {{ or $labels.node \"each node\" }} says what is wrong, and what to do."

      # Of the metrics themselves

      - alert: PveHaMetricsStale
        expr: time() - pveha_timestamp_seconds >= 120
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The HA metrics of {{ $labels.instance }} are not renewed"
          description: "See 'systemctl status pve-ha-metrics.timer' there, and the clock of that node."

      - alert: PveHaMetricsAbsent
        expr: |-
          max by (cluster) (max_over_time(pveha_up[1d]))
          unless on (cluster) instance:pveha_up:fresh
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.cluster }} tells the state of HA"
          description: "The nodes are down, or their pmxcfs, timer or exporter is. No other alert can fire."

      - alert: PveHaClusterUnreadable
        expr: pveha_up == 0 and time() - pveha_timestamp_seconds < 120
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read the cluster file system"
          description: "See 'systemctl status pve-cluster' there."

      - alert: PveHaPartFailed
        expr: max by (cluster, part) (pveha_part_failed and on (instance) instance:pveha_up:fresh) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Metrics of {{ $labels.cluster }} are missing: {{ $labels.part }}"
          description: "'ha-manager metrics >/dev/null' names the cause."

      # Of the cluster

      - alert: PveHaNoQuorum
        expr: max by (cluster) (pveha_quorate and on (instance) instance:pveha_up:fresh) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }} has no quorum"
          description: "Nothing is recovered, and nodes with services reset. See 'pvecm status'."

      # A node whose clock is ahead finds all others silent, so one node that sees the daemon overrules it.
      - alert: PveHaNoMaster
        expr: |-
          max by (cluster) (instance:pveha_finding:fresh{alert="PveHaNoMaster"})
          unless max by (cluster) (pveha_master_up and on (instance) instance:pveha_up:fresh) == 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }} has no HA master"
          description: "Nothing is recovered. See 'systemctl status pve-ha-crm' on each node."

      - alert: PveHaDisarmed
        expr: max by (cluster) (instance:pveha_finding:fresh{alert="PveHaDisarmed"})
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "HA of {{ $labels.cluster }} is disarmed"
          description: "Nothing is recovered until 'ha-manager crm-command arm-ha'."

      - alert: PveHaRulesIgnored
        expr: max by (cluster) (instance:pveha_finding:fresh{alert="PveHaRulesIgnored"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "HA rules of {{ $labels.cluster }} are not applied"
          description: "'ha-manager lint' names them."

      - alert: PveHaClocksDiffer
        expr: max by (cluster) (max_over_time(instance:pveha_finding:fresh{alert="PveHaClocksDiffer"}[5m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.cluster }} differ"
          description: "See 'timedatectl' on each node."

      # If no node simulates, the votes are still counted.
      - alert: PveHaNotProtected
        expr: max by (cluster) (instance:pveha_finding:fresh{alert="PveHaNotProtected"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Not all HA guests of {{ $labels.cluster }} are protected"
          description: "The first lines of 'ha-manager doctor' say why, and what to do next."

      - alert: PveHaProtectionUnknown
        expr: min by (cluster) (pveha_protection{state="unknown"} and on (instance) instance:pveha_up:fresh) == 1
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "It is not known whether the HA guests of {{ $labels.cluster }} are protected"
          description: "The first lines of 'ha-manager doctor' say what was not examined."

      - alert: PveHaWouldNotSurvive
        expr: |-
          (
            max by (cluster, id) (pveha_survives_loss and on (instance) instance:pveha_up:fresh)
            or 0 * max by (cluster, id) (instance:pveha_finding:fresh{check="quorum-margin"})
          ) == 0
          and on (cluster) max by (cluster) (pveha_fencing_state{state="armed"} and on (instance) instance:pveha_up:fresh)
          unless on (cluster, id) (pveha_loss_accepted == 1 and on (instance) instance:pveha_up:fresh)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} would not survive the loss of {{ $labels.id }}"
          description: "'ha-manager simulate --each' tells why."

      # Of a node

      - alert: PveHaNodeOffline
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaNodeOffline"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} is offline"
          description: "'ha-manager history' tells what has happened."

      - alert: PveHaMemberDown
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaMemberDown"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The etcd member on {{ $labels.id }} of {{ $labels.cluster }} is down"
          description: "The next failure may cost the quorum. See 'systemctl status pve-ha-member' there."

      - alert: PveHaMemberDiskLow
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaMemberDiskLow"})
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The etcd member on {{ $labels.id }} of {{ $labels.cluster }} runs out of disk space"
          description: "See 'df /var/lib/pve-ha-etcd' there."

      # A wait that ends by itself is over sooner. It is why there is no master, and why LRMs are silent.
      - alert: PveHaNodeAwaited
        expr: |-
          max by (cluster, id) (pveha_node_awaited and on (instance) instance:pveha_up:fresh) == 1
          and on (cluster) instance:pveha_finding:fresh{alert="PveHaNodeAwaited"}
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }} starts no guest while {{ $labels.id }} is offline"
          description: "That node may have newer files. Bring it back. If it stays off, run 'ha-manager fence confirm' for it."

      - alert: PveHaNodeFenced
        expr: sum by (cluster, id) (increase(pveha_fences_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} was fenced"
          description: "'ha-manager history' tells why, and where its guests went."

      - alert: PveHaLrmSilent
        expr: |-
          max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaLrmSilent"})
          unless max by (cluster, id) (pveha_lrm_up and on (instance) instance:pveha_up:fresh) == 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The LRM of {{ $labels.id }} in {{ $labels.cluster }} is silent"
          description: "See 'systemctl status pve-ha-lrm' there."

      - alert: PveHaWatchdogInactive
        expr: |-
          max by (cluster, id) (pveha_watchdog_active and on (instance) instance:pveha_up:fresh) == 0
          and max by (cluster, id) (pveha_node_services and on (instance) instance:pveha_up:fresh) > 0
          and max by (cluster, id) (pveha_lrm_up and on (instance) instance:pveha_up:fresh) == 1
          and on (cluster) max by (cluster) (pveha_fencing_state{state="armed"} and on (instance) instance:pveha_up:fresh)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} has services and no watchdog"
          description: "Its LRM does not get its lock. See 'journalctl -u pve-ha-lrm' there."

      - alert: PveHaSlowRounds
        expr: |-
          increase(pveha_round_duration_seconds_count[15m])
          - ignoring (le) increase(pveha_round_duration_seconds_bucket{le=~"5|5.0"}[15m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "Rounds of the {{ $labels.daemon }} on {{ $labels.instance }} take over 5 s"
          description: "Calls of pmxcfs hang, or the node is overloaded. If that gets worse, its watchdog resets it."

      - alert: PveHaNearMiss
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaNearMiss"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} came close to a reset in the last 24 hours"
          description: "'ha-manager watchdog status' there shows when, and for how long its daemons were stalled."

      # Of services

      - alert: PveHaGuestRunsTwice
        expr: max by (cluster) (instance:pveha_finding:fresh{alert="PveHaGuestRunsTwice"})
        labels: {severity: critical}
        annotations:
          summary: "A guest of {{ $labels.cluster }} runs on two nodes"
          description: "Both copies write to its disks. 'ha-manager doctor' names it, and says what to do."

      - alert: PveHaStrayGuest
        expr: max by (cluster) (instance:pveha_finding:fresh{alert="PveHaStrayGuest"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A guest of {{ $labels.cluster }} runs on a node that does not have its configuration"
          description: "Do not start or migrate it. 'ha-manager doctor' names it, and says what to do."

      - alert: PveHaServiceInError
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaServiceInError"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} is in state error"
          description: "'ha-manager history' tells why. Fix that, then set its state to disabled and to started."

      - alert: PveHaWaitingForProof
        expr: max by (cluster, node) (instance:pveha_finding:fresh{alert="PveHaWaitingForProof"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Guests of {{ $labels.node }} in {{ $labels.cluster }} wait for a person"
          description: "They may still run there. Switch the node off, then run 'ha-manager fence confirm {{ $labels.node }}'."

      - alert: PveHaRecoveryStuck
        expr: |-
          max by (cluster) (
            instance:pveha_finding:fresh{alert="PveHaRecoveryStuck"}
            unless (
              instance:pveha_finding:fresh{check="node-fenced"}
              and on (cluster, node) instance:pveha_finding:fresh{check="waiting-for-proof"}
            )
          )
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Guests of a lost node of {{ $labels.cluster }} are not recovered"
          description: "'ha-manager status' names them, and 'ha-manager explain' tells why."

      - alert: PveHaGuestWaits
        expr: max by (cluster, id, reason) (pveha_service_wait_seconds and on (instance) instance:pveha_up:fresh) >= 300
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} is down, and has waited for five minutes ({{ $labels.reason }})"
          description: "'ha-manager doctor' says what it waits for, and what to do."

      - alert: PveHaServiceStuck
        expr: |-
          (
            max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaServiceStuck"})
            or max by (cluster, id) (pveha_service_state{state=~"queued|starting|stopping|request_.*|unknown"} and on (instance) instance:pveha_up:fresh)
          )
          and on (cluster) max by (cluster) (pveha_fencing_state{state="armed"} and on (instance) instance:pveha_up:fresh)
          unless on (cluster, id) max by (cluster, id) (pveha_service_wait_seconds and on (instance) instance:pveha_up:fresh)
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} does not reach its requested state"
          description: "'ha-manager explain' tells why."

      - alert: PveHaNodeCannotServe
        expr: max by (cluster, node, check) (instance:pveha_finding:fresh{alert="PveHaNodeCannotServe"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Services on {{ $labels.node }} in {{ $labels.cluster }} have lost their link or storage ({{ $labels.check }})"
          description: "'ha-manager doctor' names them and the fault."

      - alert: PveHaGuestHalted
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaGuestHalted"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "QEMU has stopped {{ $labels.id }} in {{ $labels.cluster }} because of an error"
          description: "'ha-manager doctor' shows its state and what to do."

      - alert: PveHaGuestPaused
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaGuestPaused"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.id }} in {{ $labels.cluster }} is paused"
          description: "HA counts it as started. 'ha-manager doctor' shows its state."

      - alert: PveHaNodeDegraded
        expr: max by (cluster, node, check) (instance:pveha_finding:fresh{alert="PveHaNodeDegraded"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A link or storage of {{ $labels.node }} in {{ $labels.cluster }} has a fault ({{ $labels.check }})"
          description: "'ha-manager doctor' names it and the affected services."

      - alert: PveHaReplicationFails
        expr: max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaReplicationFails"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The replication of {{ $labels.id }} in {{ $labels.cluster }} does not work"
          description: "A recovery would lose data. 'ha-manager doctor' shows the error and the age of the replica."

      - alert: PveHaUnguarded
        expr: count by (cluster) (max by (cluster, id) (instance:pveha_finding:fresh{alert="PveHaUnguarded"}))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} guests of {{ $labels.cluster }} would not be recovered without a fence device or the administrator"
          description: "'ha-manager fence status' names them."

      - alert: PveHaGuestKeepsEnding
        expr: sum by (cluster, id) (increase(pveha_restarts_total[30m])) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.id }} of {{ $labels.cluster }} ends again and again"
          description: "HA restarts it each time. See the log of the guest."
