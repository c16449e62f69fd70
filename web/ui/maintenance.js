// Datacenter > HA > Maintenance: emptying a node, and the reboot, shutdown and start of the whole cluster.
{
    const { Source, badge, encode, format, hasMoved, html, lines, nodeRows, nodeState, secondary } = PVEHAGo;

    const predictionSeconds = 5;

    // A node that is in maintenance or drained is there to be switched off, so the panel says whether it can be.
    const needsVerdict = (row) => PVEHAGo.isUp(row) && (row.run ? row.run.state === 'drained' : row.inMaintenance);

    const guestsOf = (row) => {
        if (!row.inMaintenance) {
            return `${row.present} on the node`;
        }
        const total = row.moved + row.present;
        const bar = total > 0 && html`<progress class="hago-progress" max="${total}" value="${row.moved}"></progress>`;
        return lines([`${row.moved} moved, ${row.present} left`, bar]);
    };

    const verdictOf = ({ prediction, ...row }) => {
        if (row.isShutDown && PVEHAGo.isUp(row)) {
            return badge('good', 'Yes, by a shutdown');
        }
        if (!needsVerdict(row)) {
            return '-';
        }
        if (!prediction) {
            return badge('busy', 'Checking...');
        }
        if (prediction.error) {
            return badge('unknown', 'Unknown');
        }
        if (!prediction.switch_off.possible) {
            return badge('warning', 'No');
        }
        return row.present > 0 ? badge('busy', 'Not yet') : badge('good', 'Yes');
    };

    const verdictReasons = ({ prediction, isShutDown }) => {
        if (!prediction || prediction.error) {
            return format.prose(prediction?.error);
        }
        const { summary, reasons } = prediction.switch_off;
        return lines([isShutDown && summary, ...reasons].map(format.prose));
    };

    // Says where a node is in a reboot of the cluster.
    const turnOf = (node, run) => {
        if (run?.nodes_done.includes(node)) {
            const isUnchanged = run.upgrade && !run.updated?.some((updated) => updated.node === node);
            return isUnchanged ? 'Had no updates' : 'Has been rebooted';
        }
        return run?.nodes_left.includes(node) && !run.canceling ? 'Waits for its reboot' : undefined;
    };

    const guestProgress = (guest) => {
        if (guest.isOutside) {
            return badge('warning', 'Still runs there');
        }
        if (guest.target) {
            return badge('busy', `Moving to ${guest.target}`);
        }
        if (guest.obstacle) {
            return badge('critical', 'Cannot move');
        }
        if (guest.delay) {
            return badge('warning', 'Waiting');
        }
        if (hasMoved(guest)) {
            return badge('good', `Moved; returns to ${guest.maintenance_node} afterwards`);
        }
        if (['error', 'freeze'].includes(guest.crm_state)) {
            return badge('warning', 'Stays on its node, and may be running');
        }
        return guest.crm_state === 'stopped' ? badge('off', 'Stays on its node') : badge('warning', 'Not moved yet');
    };

    const guestReason = ({ isOutside, target, obstacle, delay }) => {
        if (isOutside) {
            return 'It is not in HA, so only a drain moves it.';
        }
        return !target && format.prose(obstacle ?? delay?.text);
    };

    // Opens the HA tab of a guest on its list of nodes, which says why each of them cannot take the guest.
    const showGuest = ({ sid }) =>
        Ext.widget('window', {
            title: encode(format.guest(sid)),
            autoShow: true,
            modal: true,
            width: 820,
            height: 480,
            layout: 'fit',
            items: { xtype: 'hagoGuest', sid, firstTab: 'nodes' },
        });

    Ext.define('PVEHAGo.Maintenance', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoMaintenance',

        statusInterval: 3,

        build: function () {
            this.predictions = new Map(); // by node: its source, and the last answer
            this.nodes = this.nodesGrid();
            this.guests = this.guestsGrid();
            this.statusGrids = [this.nodes, this.guests];
            const details = [this.guests, ...(PVEHAGo.backend === 'observer' ? [] : [this.stepsGrid()])];
            this.details = Ext.widget('tabpanel', { flex: 1, border: false, items: details });
            return [this.nodes, { xtype: 'splitter' }, this.details];
        },

        nodesGrid: function () {
            return Ext.widget('hagoGrid', {
                itemId: 'nodes',
                flex: 1,
                whenEmpty: 'This node is not part of a cluster.',
                keyOf: ({ node }) => node,
                notesOf: verdictReasons,
                tbar: [
                    ...PVEHAGo.nodeButtons(() => this.reload()),
                    '->',
                    { text: 'Cluster', iconCls: 'fa fa-power-off', menu: this.clusterMenu() },
                ],
                columns: [
                    { text: 'Node', width: 100, cell: ({ node }) => node, sortBy: ({ node }) => node },
                    { text: 'Status', flex: 1, cell: (row) => lines([nodeState(row), secondary(row.turn)]) },
                    { text: 'HA guests', width: 140, cell: guestsOf },
                    { text: 'May be switched off', flex: 1, cell: verdictOf },
                ],
            });
        },

        clusterMenu: function () {
            const reload = () => this.reload();
            const onlineNodes = () =>
                nodeRows(this.status)
                    .filter(PVEHAGo.isUp)
                    .map(({ node }) => node);
            return [
                {
                    text: 'Reboot node by node',
                    iconCls: 'fa fa-undo',
                    changes: PVEHAGo.rebootPrivileges,
                    enabledFor: () => this.status && !this.status.drain,
                    handler: () => PVEHAGo.rebootCluster(onlineNodes(), reload),
                },
                {
                    text: 'Prepare a shutdown',
                    iconCls: 'fa fa-power-off',
                    changes: PVEHAGo.shutdownPrivileges,
                    handler: () => PVEHAGo.shutDownCluster(reload),
                },
                {
                    text: 'Start cluster',
                    iconCls: 'fa fa-play',
                    changes: true,
                    enabledFor: () => this.status?.cluster,
                    handler: () => PVEHAGo.startCluster(reload),
                },
            ];
        },

        guestsGrid: () =>
            Ext.widget('hagoGrid', {
                itemId: 'guests',
                title: 'Affected guests',
                whenEmpty: 'No guest is affected by maintenance.',
                keyOf: ({ sid }) => sid,
                notesOf: guestReason,
                onOpen: (guest) => guest.isOutside || showGuest(guest),
                columns: [
                    { text: 'Guest', width: 180, cell: ({ sid }) => format.guest(sid), sortBy: ({ sid }) => sid },
                    { text: 'Node', width: 100, cell: ({ node }) => node, sortBy: ({ node }) => node },
                    { text: 'State', width: 85, cell: ({ state }) => state, sortBy: ({ state }) => state },
                    { text: 'Progress', flex: 1, cellWrap: true, cell: guestProgress },
                ],
            }),

        // The steps are loaded once, and then only while there is a run or its state has changed.
        stepsGrid: function () {
            const steps = Ext.widget('hagoGrid', {
                itemId: 'steps',
                title: 'Last drain or reboot',
                whenEmpty: 'No node has been drained yet.',
                columns: [
                    { text: 'Time', width: 170, cell: ({ time }) => format.time(time) },
                    { text: 'Step', flex: 1, cellWrap: true, cell: ({ text }) => format.withNames(text) },
                ],
            });
            this.stepsSource = this.addSource({
                path: 'drain',
                subject: 'the last drain',
                grids: [steps],
                onData: (answer) => steps.setRows(answer.steps.toReversed()),
            });
            return steps;
        },

        onStatus: function ({ drain }) {
            const reload = () => this.reload();
            this.notices.setNotices('run', [
                PVEHAGo.runNotice(this.status, reload),
                PVEHAGo.shutdownNotice(this.status, reload),
            ]);
            this.followRun(drain?.state);
            this.followPredictions(nodeRows(this.status).filter(needsVerdict));
            this.showRows();
        },

        followRun: function (state) {
            if (state === 'running' || state !== this.runState) {
                this.stepsSource?.reload();
            }
            if (state === 'running' && this.runState !== 'running') {
                this.details.setActiveTab('steps');
            }
            this.runState = state;
        },

        followPredictions: function (rows) {
            const wanted = new Set(rows.map(({ node }) => node));
            for (const [node, { source }] of this.predictions) {
                if (!wanted.has(node)) {
                    source.cancel();
                    this.predictions.delete(node);
                }
            }
            for (const node of [...wanted].filter((name) => !this.predictions.has(name))) {
                this.followPrediction(node);
            }
        },

        followPrediction: function (node) {
            const entry = {};
            const show = (answer) => {
                entry.answer = answer;
                this.showRows();
            };
            entry.source = new Source(this, {
                path: 'simulate',
                params: () => ({ maintenance: node }),
                interval: predictionSeconds,
                onData: show,
                onError: (error) => show({ error: error.message }),
            });
            this.predictions.set(node, entry);
            entry.source.reload();
        },

        showRows: function () {
            const rows = nodeRows(this.status).map((row) => ({
                ...row,
                turn: turnOf(row.node, this.status.drain),
                prediction: this.predictions.get(row.node)?.answer,
            }));
            this.nodes.setRows(rows);
            this.nodes.updateButtons();
            this.guests.setRows(this.affectedGuests(rows.filter((row) => row.inMaintenance || row.run)));
        },

        affectedGuests: function (emptied) {
            const problems = emptied.flatMap(({ prediction }) => prediction?.problems ?? []);
            const obstacleOf = (sid) => problems.find((problem) => problem.sid === sid && problem.fatal)?.text;
            const isOnEmptied = (service) => emptied.some(({ node }) => node === service.node);
            const present = this.status.services.filter(isOnEmptied);
            const outside = emptied.flatMap(({ node, prediction }) =>
                (prediction?.switch_off?.outside_ha ?? []).map((sid) => ({
                    sid,
                    node,
                    state: 'running',
                    isOutside: true,
                })),
            );
            const isManaged = ({ sid }) => !outside.some((guest) => guest.sid === sid);
            return [
                ...outside,
                ...present.filter(isManaged).map((service) => ({ ...service, obstacle: obstacleOf(service.sid) })),
                ...this.status.services.filter((service) => hasMoved(service) && !isOnEmptied(service)),
            ];
        },
    });
}
