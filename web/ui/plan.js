// The dialog with the plan for a drain, or for a reboot of the cluster. It makes the plan again when an option changes,
// and can be submitted only if nothing blocks it.
{
    const { badge, format, lines, request } = PVEHAGo;

    const ways = {
        live: 'Live migration',
        restart: 'Restart on the other node',
        stop: 'Shut down until the node returns',
    };

    const wayOf = ({ way, copies, blocked }) => {
        if (blocked) {
            return badge('critical', 'Blocked');
        }
        const level = way === 'live' ? 'good' : 'note';
        return badge(level, `${ways[way] ?? format.label(way)}${copies ? ', with a copy of its disks' : ''}`);
    };

    // The blockers of a node repeat the reasons of its blocked guests and the objections that can be accepted, which
    // are shown separately.
    const nodeBlockers = ({ blockers, guests, acceptable = [] }) => {
        const shown = [...guests.map(({ blocked }) => blocked), ...acceptable.map(({ text }) => text)].filter(Boolean);
        return blockers.filter((text) => !shown.some((reason) => text.includes(reason)));
    };

    const acceptedOf = ({ accepted = [] }) => accepted.map(({ name, text }) => `accepted (${name}): ${text}`);

    const notesOf = ({ waits = [], risks, start_at_boot: startAtBoot, ceph, left_alone: isLeftAlone, isStale }) => [
        isLeftAlone && 'it is left alone, because it has no updates and needs no reboot',
        isStale && 'its package lists could not be fetched in time, so the run may find later updates',
        ...waits.map((text) => `the run waits for this to end: ${text}`),
        ...risks,
        startAtBoot.length > 0 && `the boot starts the stopped ${format.some(startAtBoot)}, because of "Start at boot"`,
        Object.keys(ceph).length > 0 && 'its Ceph daemons stop with it',
    ];

    // Returns one notice with the texts of all nodes, or nothing if there are none.
    const nodeNotice = (level, turns, textsOf) => {
        const texts = turns.flatMap((turn) =>
            textsOf(turn)
                .filter(Boolean)
                .map((text) => (text.startsWith(`${turn.node} `) ? text : `${turn.node}: ${text}`))
                .map((text) => format.sentence(format.withNames(text))),
        );
        return texts.length > 0 && { level, text: lines(texts) };
    };

    // Returns one row for each change of a package, with the nodes that get it.
    const packageRows = (turns) => {
        const rows = new Map();
        for (const { node, packages = [] } of turns) {
            for (const { name, from, to } of packages) {
                const key = `${name} ${from} ${to}`;
                rows.set(key, { name, from, to, nodes: [...(rows.get(key)?.nodes ?? []), node] });
            }
        }
        return [...rows.values()].sort((a, b) => format.compare(a.name, b.name));
    };

    const packageGrid = () =>
        Ext.widget('hagoGrid', {
            itemId: 'packages',
            border: true,
            height: 160,
            margin: '0 0 10',
            hidden: true,
            whenEmpty: 'No node has updates.',
            columns: [
                { text: 'Package', flex: 1, cell: ({ name }) => name },
                { text: 'Installed', width: 150, cell: ({ from }) => from ?? '-' },
                { text: 'New', width: 150, cell: ({ to }) => to ?? badge('warning', 'Removed') },
                { text: 'Nodes', flex: 1, cellWrap: true, cell: ({ nodes }) => nodes.join(', ') },
            ],
        });

    const timeoutStatus = 504;

    // These options do not change the plan.
    const pacingOptions = ['timeout', 'step', 'settle'];

    Ext.define('PVEHAGo.Plan', {
        extend: 'PVEHAGo.Dialog',
        xtype: 'hagoPlan',

        width: 820,

        // Fields that come before the options of the run.
        firstFields: [],
        // Returns a list of [node, path, parameters], with one call for each node. That keeps the calls short.
        planCalls: undefined,

        initComponent: function () {
            this.moves = Ext.widget('hagoGrid', {
                itemId: 'plan',
                border: true,
                height: 220,
                whenEmpty: 'No guest has to move.',
                notesOf: ({ blocked }) => format.prose(blocked),
                columns: [
                    { text: 'Node', width: 100, cell: ({ node }) => node },
                    { text: 'Guest', width: 190, cell: ({ sid }) => format.guest(sid), sortBy: ({ sid }) => sid },
                    { text: 'HA', width: 50, cell: ({ ha }) => (ha ? 'Yes' : 'No') },
                    { text: 'To', width: 100, cell: ({ target, blocked }) => (!blocked && target) || '-' },
                    { text: 'How', flex: 1, cellWrap: true, cell: wayOf },
                ],
            });
            this.packages = packageGrid();
            this.hasFreshLists = new Map(); // by node, once it has been asked to fetch its package lists
            this.fields = [...this.firstFields, ...PVEHAGo.runFields(), this.packages, this.moves];
            this.callParent();
            for (const field of this.query('field').filter(({ name }) => !pacingOptions.includes(name))) {
                field.on('change', () => this.loadPreview());
            }
        },

        fetchPreview: async function (isWanted) {
            this.notices.setNotices('result', []);
            const given = Object.entries(this.parameters());
            const options = Object.fromEntries(given.filter(([name]) => !pacingOptions.includes(name)));
            const turns = [];
            for (const [node, path, params] of this.planCalls()) {
                if (!isWanted()) {
                    break;
                }
                this.showBusy(`Planning for ${node}...`);
                if (options.upgrade) {
                    turns.push(await this.fetchUpgrade(node, path, options, turns));
                } else {
                    const { plan } = await request('GET', path, { ...options, ...params });
                    turns.push(...plan.nodes);
                }
            }
            return turns;
        },

        // Returns the turn of a node in an upgrade. The call includes the first node, with whose versions it is compared.
        // Fetching the package lists can take longer than a call may, so it is repeated only while the plan is blocked.
        fetchUpgrade: async function (node, path, options, earlierTurns) {
            const first = earlierTurns.find((turn) => !turn.left_alone);
            const nodes = first ? `${first.node},${node}` : node;
            const refresh = !this.hasFreshLists.has(node);
            try {
                const { plan } = await request('GET', path, { ...options, nodes, refresh: Number(refresh) });
                if (refresh && plan.possible) {
                    this.hasFreshLists.set(node, true);
                }
                return { ...plan.nodes.at(-1), isStale: this.hasFreshLists.get(node) === false };
            } catch (error) {
                if (refresh && error.status === timeoutStatus) {
                    this.hasFreshLists.set(node, false);
                }
                throw error;
            }
        },

        showPreview: function (turns) {
            const rows = turns.flatMap(({ node, guests }) => guests.map((guest) => ({ node, ...guest })));
            const blocked = rows.filter((row) => row.blocked);
            const isPossible = turns.every(({ blockers }) => blockers.length === 0);
            this.moves.setRows([...blocked, ...rows.filter((row) => !row.blocked)]);
            this.packages.setRows(packageRows(turns));
            this.packages.setVisible(Boolean(this.parameters().upgrade));
            this.notices.setNotices('result', [
                isPossible && { level: 'good', title: 'Nothing blocks this plan.' },
                blocked.length > 0 && this.blockedNotice(blocked),
                nodeNotice('critical', turns, nodeBlockers),
                ...this.objectionNotices(turns),
                nodeNotice('warning', turns, acceptedOf),
                this.uncheckedNotice(turns),
                nodeNotice('note', turns, notesOf),
            ]);
            return isPossible;
        },

        addToField: function (name, values) {
            this.fieldNamed(name).setValue([...new Set([...this.valueOfField(name), ...values])]);
        },

        // Returns a notice for each name that can be accepted.
        objectionNotices: function (turns) {
            const names = new Set(turns.flatMap(({ acceptable = [] }) => acceptable.map(({ name }) => name)));
            return [...names].map((name) => {
                const textsOf = ({ acceptable = [] }) =>
                    acceptable.filter((objection) => objection.name === name).map(({ text }) => text);
                const actions = [{ label: `Accept ${name}`, handler: () => this.acceptObjection(name) }];
                return { ...nodeNotice('critical', turns, textsOf), actions };
            });
        },

        acceptObjection: function (name) {
            const field = this.fieldNamed('accept');
            if (!field.findRecordByValue(name)) {
                field.getStore().add({ value: name, label: name });
            }
            field.show();
            this.addToField('accept', [name]);
        },

        uncheckedNotice: function (turns) {
            const texts = [...new Set(turns.flatMap(({ unchecked = [] }) => unchecked))].map(format.prose);
            const advice = this.fieldNamed('step')
                ? 'Choose "Step by step", and check this yourself before each node.'
                : 'Check this yourself before you switch the node off.';
            return texts.length > 0 && { level: 'warning', text: lines([...texts, advice]) };
        },

        blockedNotice: function (blocked) {
            const stoppable = blocked.filter(({ way }) => way !== 'stop').map(({ sid }) => sid);
            const stop = () => this.addToField('stop', stoppable);
            const restartable = blocked.filter((guest) => guest.needs_restart).map(({ sid }) => sid);
            const restart = () => this.addToField('restart', restartable);
            const copy = () => this.fieldNamed('with-local-disks').setValue(true);
            const mayCopy = blocked.some(({ copies }) => copies) && !this.valueOfField('with-local-disks');
            const actions = [
                mayCopy && { label: 'Copy local disks', handler: copy },
                restartable.length > 0 && { label: 'Move with a restart', handler: restart },
                stoppable.length > 0 && { label: 'Shut down instead', handler: stop },
            ];
            const title = `${format.some(blocked.map(({ sid }) => format.guest(sid)))} cannot leave.`;
            return { level: 'critical', title, actions: actions.filter(Boolean) };
        },

        showError: function (error) {
            this.callParent([error]);
            if (this.blocked) {
                this.moves.setRows([], 'Not available.');
                this.packages.setRows([], 'Not available.');
            }
        },
    });
}
