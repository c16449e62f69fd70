// The HA tab of a guest: why it is on its node, where else it could run, and its history.
{
    const { addHistorySource, badge, delayNotice, encode, eventGrid, format, lines, lossNotice, properties, remedy } =
        PVEHAGo;

    const stateLevels = { started: 'good', stopped: 'off', error: 'critical', fence: 'critical', recovery: 'warning' };

    const stateOf = ({ state, request, node, target, since, down, lost, waiting_for_proof, faults = [] }) => {
        const isWaiting = Boolean(down || lost || waiting_for_proof);
        const isBroken = faults.some(({ critical }) => critical);
        const began = down?.since ?? (lost && !waiting_for_proof ? lost.last_seen : since);
        const parts = [
            `${isWaiting ? 'waiting' : state} on ${node || 'no node'}`,
            isBroken && 'but not working',
            began && `since ${format.time(began)}`,
            target && `moving to ${target}`,
            request !== state && !isWaiting && `requested: ${request}`,
        ];
        const level = isWaiting || isBroken ? 'critical' : (stateLevels[state] ?? 'note');
        return badge(level, parts.filter(Boolean).join(', '));
    };

    // An explanation has the parts of those clauses that name a command.
    const sentenceOf = (clause, { actions, sentences: divided = [] } = {}) => {
        const parts = divided.find(({ text }) => text === clause)?.parts;
        return remedy({ remedy: clause, actions, parts }).text;
    };

    const failoverOf = (explanation, protection) => {
        const { sid, fencing, unguarded, lost, if_node_fails: outcome } = explanation;
        if (lost) {
            return undefined;
        }
        // Unlike `explain`, `doctor` asks Ceph, and considers the loss of the other nodes.
        const obstacle = protection?.unrecoverable.find((guest) => guest.sid === sid && guest.kind === 'no-storage');
        if (obstacle && !outcome?.problem) {
            return badge('critical', format.prose(`if ${obstacle.node} fails, it ${obstacle.reason}`));
        }
        if (outcome) {
            const text = sentenceOf(outcome.text, explanation);
            return outcome.problem ? badge(outcome.recovered ? 'warning' : 'critical', text) : text;
        }
        if (unguarded) {
            return badge('warning', 'Not covered by the watchdog, so recovery needs a fence device or a confirmation');
        }
        if (!fencing) {
            return undefined;
        }
        const method = format.fencingMethod(fencing.proof).toLowerCase();
        return fencing.seconds > 0 ? `Fenced after ${fencing.seconds} s (${method})` : `Needs ${method}`;
    };

    // The history of all nodes has the cause from the master itself, so it is preferred to that of this node.
    const lastMoveOf = ({ node, last_move: local }, event) => {
        const move = event?.node === node ? { text: event.why ?? event.text, time: event.time } : local;
        return move && `${move.text} (${format.time(move.time)})`;
    };

    // The first reason of a started guest only repeats its state.
    const reasonsToStay = ({ because, state }) => (state === 'started' ? because.slice(1) : because);

    const sentences = (clauses, explanation) => lines(clauses.map((clause) => sentenceOf(clause, explanation)));

    // Those that name no guest concern all of them.
    const gapsOf = (sid, protection) =>
        (protection?.not_examined ?? []).filter(({ resources }) => !resources || resources.includes(sid));

    const summary = (explanation, lastMove, protection) => {
        const { moves, notes, delay, health, policies = [], after = [] } = explanation;
        const describePolicy = ({ policy, type, rests }) => [`${policy} (${type})`, rests].filter(Boolean).join(': ');
        return properties([
            ['State', stateOf(explanation)],
            ['Not examined', PVEHAGo.gapLines(gapsOf(explanation.sid, protection))],
            [
                'Why it is here',
                sentences([lastMoveOf(explanation, lastMove), ...reasonsToStay(explanation)], explanation),
            ],
            ['If its node fails', failoverOf(explanation, protection)],
            ['What would move it', sentences(moves, explanation)],
            ['Policies', lines(policies.map(describePolicy))],
            ['Starts after', format.some(after.map(({ sid }) => format.guest(sid)))],
            ['Health check', [health?.verdict, health?.reason].filter(Boolean).join(': ')],
            [
                'Notes',
                sentences(
                    notes.filter((note) => note !== delay?.remedy),
                    explanation,
                ),
            ],
        ]);
    };

    const startVerdicts = {
        yes: badge('good', 'Yes'),
        no: badge('critical', 'No'),
        unknown: badge('unknown', 'Unknown'),
    };

    const canRun = ({ usable, start }) =>
        usable ? (startVerdicts[start?.verdict] ?? 'Allowed') : badge('off', 'Not allowed');

    const reasonsOf = ({ says, refused, start }) =>
        sentences([
            ...says,
            ...(start?.reasons ?? []).map(({ text }) => text),
            refused && `migration is refused: ${refused}`,
        ]);

    // The finding may be about several guests, of which only this one is to be accepted.
    const doubtNotice = (sid, finding, onDone) => {
        const text = `it is not known whether ${sid} would start on another node`;
        const accept = PVEHAGo.acceptAction({ ...finding, text, subjects: PVEHAGo.subjectsOf(finding, [sid]) }, onDone);
        return { level: 'warning', text: format.prose(text), actions: PVEHAGo.mayChange() ? [accept] : [] };
    };

    Ext.define('PVEHAGo.Guest', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoGuest',

        sid: undefined,
        firstTab: 'events',

        // In a small window the page scrolls, so that the tabs keep some rows.
        scrollable: 'y',

        build: function () {
            this.overview = Ext.widget('component', { cls: 'hago-overview' });
            this.nodes = Ext.widget('hagoGrid', {
                itemId: 'nodes',
                title: 'Nodes',
                whenEmpty: 'The master does not manage this guest at the moment.',
                keyOf: ({ node }) => node,
                columns: [
                    { text: 'Node', width: 120, cell: ({ node }) => node },
                    { text: 'Status', width: 110, cell: ({ state }) => state },
                    { text: 'Can run there', width: 120, cell: canRun },
                    { text: 'Reasons', flex: 1, cellWrap: true, cell: reasonsOf },
                ],
            });
            const list = eventGrid({ title: 'History', whenEmpty: 'Nothing was recorded for this guest.' });
            this.addSource({
                path: `explain/${this.sid}`,
                subject: 'the placement',
                interval: 10,
                grids: [this.nodes],
                onData: (explanation) => this.showExplanation(explanation),
            });
            this.addSource({
                path: 'doctor',
                subject: 'the protection',
                interval: 60,
                onData: (report) => this.showProtection(report),
            });
            this.historySource = addHistorySource(this, {
                grid: list,
                params: () => ({ subject: this.sid }),
                onEvents: (events) => {
                    this.lastMove = events.findLast(({ what, sid }) => what === 'moved' && sid === this.sid);
                    this.showSummary();
                    list.setRows(events.reverse());
                },
            });
            return [
                this.overview,
                {
                    xtype: 'tabpanel',
                    flex: 1,
                    minHeight: 170,
                    border: false,
                    activeTab: this.firstTab,
                    items: [list, this.nodes],
                },
            ];
        },

        showExplanation: function (explanation) {
            const { node, state } = explanation;
            format.rememberNames([explanation]);
            this.nodes.setRows(explanation.nodes);
            const previous = this.explanation ?? explanation;
            this.explanation = explanation;
            this.showDelay();
            this.showSummary();
            if (previous.state !== state || previous.node !== node) {
                this.historySource.reload();
            }
        },

        showProtection: function ({ protection, findings }) {
            this.protection = protection;
            this.showSummary();
            const doubt = findings.find(
                ({ check, resources, accepted }) =>
                    check === 'start-unknown' && resources?.includes(this.sid) && !accepted,
            );
            this.notices.setNotices('doubt', [doubt && doubtNotice(this.sid, doubt, () => this.reload())]);
        },

        // The progress of a failover is measured by the time in the status.
        onStatus: function () {
            this.showDelay();
        },

        showDelay: function () {
            const { delay, lost } = this.explanation ?? {};
            const context = { now: this.status?.time, onDone: () => this.reload() };
            const notice = lost ? lossNotice(lost, context) : delay && delayNotice([this.sid], delay, context);
            this.notices.setNotices('delay', [notice]);
        },

        showSummary: function () {
            const content = encode(this.explanation && summary(this.explanation, this.lastMove, this.protection));
            if (content !== this.shownContent) {
                this.shownContent = content;
                this.overview.setHtml(content);
            }
        },
    });
}
