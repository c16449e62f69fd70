// The HA tab of a node: its stack, its watchdog, whether it may go down, and the answer of `doctor` on that node.
{
    const { badge, encode, format, html, lines, properties, secondary } = PVEHAGo;

    const stacks = { 'pve-ha-go': 'pve-ha-go', perl: 'Perl (pve-ha-manager)' };

    const resetFailures = ['watchdog-no-reset', 'watchdog-drill'];

    // `diagnosis` is the report of `doctor`, if there is one.
    const activeWatchdog = (node, diagnosis) => {
        const isAboutNode = ({ nodes }) => nodes?.includes(node);
        if (diagnosis?.findings.some((finding) => resetFailures.includes(finding.check) && isAboutNode(finding))) {
            return badge('critical', 'Active, but it would not reset the node');
        }
        const gaps = diagnosis?.protection?.not_examined;
        const isExamined = gaps && !gaps.some((gap) => gap.check !== 'not-checked' && isAboutNode(gap));
        return isExamined
            ? badge('good', 'Active: it resets the node if that is isolated')
            : badge('unknown', 'Active');
    };

    const useOf = ({ node, watchdog, watchdog_open: isOpen }, diagnosis) => {
        if (isOpen === undefined) {
            return undefined;
        }
        if (isOpen) {
            return activeWatchdog(node, diagnosis);
        }
        return watchdog === 'released'
            ? badge('warning', 'Released: HA is disarmed')
            : badge('off', 'Standby: not in use');
    };

    const deviceOf = ({ driver, timeout, reset, no_promise: distrust }) =>
        lines([
            secondary(`${driver} with a timeout of ${timeout} s, which resets within ${reset} s`),
            distrust && badge('warning', `Fencing waits for the lock of this node: ${distrust}`),
        ]);

    const drillOf = ({ began, survived, alive, gone }) => {
        if (survived) {
            return badge('critical', `No reset within ${Math.round(alive)} s, at ${format.time(began)}`);
        }
        return `Ended after ${alive.toFixed(1)} to ${gone.toFixed(1)} s, at ${format.time(began)}`;
    };

    Ext.define('PVEHAGo.Node', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoNode',

        node: undefined,
        statusInterval: 5,

        build: function () {
            const path = `nodes/${encodeURIComponent(this.node)}`;
            this.answers = {};
            this.actions = this.actionsToolbar();
            this.overview = Ext.widget('component', { cls: 'hago-overview' });
            this.follow('prediction', { path: 'simulate', params: () => ({ maintenance: this.node }), interval: 10 });
            if (PVEHAGo.backend !== 'observer') {
                this.follow('watchdog', { path: `${path}/watchdog`, interval: 60 });
            }
            const showReport = (report) => {
                this.diagnosis = report;
                this.showOverview();
            };
            const answer = { showReport, showUnavailable: () => showReport(undefined) };
            const findings = PVEHAGo.findingsGrid(this, `${path}/doctor`, { flex: 1, answer, interval: 60 });
            return [this.actions, this.overview, findings];
        },

        // Keeps one of the answers up to date. A failure takes its place, so that nothing outdated is shown.
        follow: function (name, options) {
            const show = (answer) => {
                this.answers[name] = answer;
                this.showOverview();
            };
            const onError = (error) => show({ error: error.message });
            this.sources.push(new PVEHAGo.Source(this, { ...options, onData: show, onError }));
        },

        actionsToolbar: function () {
            const toolbar = Ext.widget('toolbar', { items: PVEHAGo.nodeButtons(() => this.reload()) });
            this.updateButtons = PVEHAGo.bindButtons(toolbar, () => this.row);
            return toolbar;
        },

        onStatus: function (status) {
            this.row = PVEHAGo.nodeRows(status).find(({ node }) => node === this.node);
            const onDone = () => this.reload();
            const loss = status.lost?.find(({ node }) => node === this.node);
            this.notices.setNotices('run', [
                loss && PVEHAGo.lossNotice(loss, { now: status.time, onDone }),
                this.row?.run && PVEHAGo.runNotice(status, onDone),
                PVEHAGo.shutdownNotice(status, onDone),
            ]);
            this.updateButtons();
            this.showOverview();
            this.reloadAfterChange([this.row?.state, this.row?.online, this.row?.run?.state]);
        },

        // Returns what `describe` makes of an answer, or why there is none.
        described: function (name, describe) {
            const answer = this.answers[name];
            if (!answer) {
                return badge('busy', 'Loading...');
            }
            return answer.error ? badge('unknown', `Not checked: ${answer.error}`) : describe(answer);
        },

        watchdogLines: function (report) {
            const use = useOf(report, this.diagnosis);
            if (PVEHAGo.backend === 'observer') {
                return [['Watchdog', use]];
            }
            const device = this.described('watchdog', (answer) =>
                answer.device ? deviceOf(answer.device) : badge('unknown', 'watchdog-mux does not report its device'),
            );
            const drills = this.answers.watchdog?.drills;
            return [
                ['Watchdog', lines([use, device])],
                ['Last drill', drills && (drills.length > 0 ? drillOf(drills.at(-1)) : 'None yet')],
            ];
        },

        // There is no prediction without a quorum, which the last nodes of a cluster that is shut down do not need.
        switchOffLine: function () {
            if (this.status.cluster?.may_switch_off && this.answers.prediction?.error) {
                return undefined;
            }
            return this.described('prediction', (answer) => PVEHAGo.switchOffVerdict(answer.switch_off));
        },

        showOverview: function () {
            if (!this.status) {
                return;
            }
            const report = this.status.nodes.find(({ node }) => node === this.node) ?? {};
            const role = this.status.master?.node === this.node && ', master';
            const guests = this.row && `, ${format.count(this.row.present, 'HA guest')}`;
            const protection = this.diagnosis?.protection;
            const content = encode(
                properties([
                    ['Status', this.row && html`${PVEHAGo.nodeState(this.row)}${role}${guests}`],
                    ['Cluster', protection && PVEHAGo.verdictLine(protection)],
                    ['Not examined', PVEHAGo.gapLines(protection?.not_examined ?? [])],
                    ['HA stack', stacks[report.stack] ?? 'Unknown'],
                    ...this.watchdogLines(report),
                    ['May go down', this.switchOffLine()],
                ]),
            );
            if (content !== this.shownContent) {
                this.shownContent = content;
                this.overview.setHtml(content);
            }
        },
    });
}
