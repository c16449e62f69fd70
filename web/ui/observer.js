// Datacenter > HA > Observer: how the decisions of the Perl master compare with those that pve-ha-go would have made.
{
    const { badge, encode, format, lines, properties, secondary } = PVEHAGo;

    const interventionCauses = {
        unguarded: 'No watchdog was known to protect the guests.',
        'two-quorums': 'The lost node may have had quorum too.',
        'node-awaited': 'An offline node may have had newer cluster files.',
    };

    const observation = (report) => {
        if (!report.since) {
            return badge('warning', `Nothing is recorded on ${report.node}. See 'systemctl status pve-ha-observer'.`);
        }
        const missed = report.gap_seconds > 0 ? `; ${format.duration(report.gap_seconds)} missed` : '';
        return lines([
            `${format.duration(report.watched_seconds)} on ${report.node}, since ${format.time(report.since)}${missed}`,
            !report.watching && badge('warning', 'The observer is not recording now. HA > History shows why.'),
        ]);
    };

    const summary = (report) => {
        const unexplained = report.findings.length;
        const decisions = `${report.same} the same, ${report.listed.length} different as intended, ${unexplained} unexplained`;
        const skipped = Object.entries(report.not_compared).map(([reason, count]) => `${count}, because ${reason}`);
        const verdict = report.can_switch
            ? badge('good', 'This node could switch to pve-ha-go.')
            : badge('warning', 'This node could not switch to pve-ha-go now.');
        return properties([
            ['Observed', observation(report)],
            ['Decisions', badge(unexplained > 0 ? 'warning' : 'good', decisions)],
            ['Not compared', lines(skipped)],
            ['Switching', lines([verdict, ...report.checks])],
        ]);
    };

    const outageRow = (outage, ours) => {
        const start = outage.since_quorum ? 'this node got quorum' : `${outage.node} left`;
        const perl = `Started ${outage.perl_seconds} s after ${start}`;
        return { time: outage.time, subject: format.some(outage.resources), perl, ours };
    };

    const recoveryRow = (recovery) => {
        const { our_seconds: least, our_seconds_at_most: most = 0 } = recovery;
        const seconds = most > least ? `${least} to ${most}` : least;
        const level = Math.max(least, most) > recovery.perl_seconds ? 'warning' : 'good';
        return outageRow(recovery, badge(level, `After about ${seconds} s`));
    };

    const interventionRow = (outage) => {
        const wait = `Would have waited for ${outage.confirm.join(' and ')} to return or to be confirmed off`;
        return outageRow(outage, lines([badge('warning', wait), secondary(interventionCauses[outage.cause])]));
    };

    const differenceRow = ({ time, subject, before, perl, ours, kind, why }) => {
        const reason = kind ? why : "Unexplained. 'pve-ha-observer report' shows how to report it as a bug.";
        return {
            time,
            subject: lines([subject, secondary(`was: ${before}`)]),
            perl,
            ours: lines([badge(kind ? 'note' : 'critical', ours), secondary(reason)]),
        };
    };

    const rowsOf = (report) =>
        [
            ...report.recoveries.map(recoveryRow),
            ...report.interventions.map(interventionRow),
            ...[...report.findings, ...report.listed].map(differenceRow),
        ].sort((a, b) => Date.parse(b.time) - Date.parse(a.time));

    Ext.define('PVEHAGo.Observer', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoObserver',

        build: function () {
            this.tbar = [this.reloadButton()];
            const overview = Ext.widget('component', { padding: 10 });
            const comparison = Ext.widget('hagoGrid', {
                itemId: 'comparison',
                title: 'Recoveries and differences',
                flex: 1,
                whenEmpty: 'No recovery and no differing decision has been observed.',
                columns: [
                    { text: 'Time', width: 150, cell: ({ time }) => format.time(time) },
                    { text: 'Subject', flex: 2, cellWrap: true, cell: ({ subject }) => subject },
                    { text: 'Perl stack', flex: 3, cellWrap: true, cell: ({ perl }) => perl },
                    { text: 'With pve-ha-go', flex: 4, cellWrap: true, cell: ({ ours }) => ours },
                ],
            });
            this.addSource({
                path: 'report',
                subject: 'the report',
                grids: [comparison],
                onData: (report) => {
                    overview.setHtml(encode(summary(report)));
                    comparison.setRows(rowsOf(report));
                },
            });
            return [overview, comparison];
        },
    });
}
