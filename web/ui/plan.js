// The dialog with the plan for a drain, or for a reboot of the cluster. It makes the plan again when an option changes,
// and can be submitted only if nothing blocks it.
{
    const { allGuests, badge, fields, format, lines, request } = PVEHAGo;

    const ways = {
        live: 'Live migration',
        restart: 'Restart on the other node',
        stop: 'Shut down until the node returns',
    };

    const wayOf = ({ way, copies, blocked }) => {
        if (blocked) {
            return badge('critical', format.capitalized(format.withNames(blocked)));
        }
        const level = way === 'live' ? 'good' : 'note';
        return badge(level, `${ways[way] ?? format.label(way)}${copies ? ', with a copy of its disks' : ''}`);
    };

    // The blockers of a node repeat the reasons of its blocked guests, which the grid shows.
    const nodeBlockers = ({ blockers, guests }) =>
        blockers.filter((text) => !guests.some(({ blocked }) => blocked && text.includes(blocked)));

    const notesOf = ({ risks, start_at_boot: startAtBoot, ceph }) => [
        ...risks,
        startAtBoot.length > 0 && `the boot starts the stopped ${format.some(startAtBoot)}, because of "Start at boot"`,
        Object.keys(ceph).length > 0 && 'its Ceph daemons stop with it',
    ];

    // Returns one notice with the texts of all nodes, or nothing if there are none.
    const nodeNotice = (level, turns, textsOf) => {
        const texts = turns.flatMap((turn) =>
            textsOf(turn)
                .filter(Boolean)
                .map((text) => `${turn.node}: ${format.sentence(format.withNames(text))}`),
        );
        return texts.length > 0 && { level, text: lines(texts) };
    };

    // The options with which a run begins or continues.
    PVEHAGo.runFields = () => [
        { ...fields.guests('stop', 'Shut down instead', allGuests()), emptyText: 'No guest' },
        fields.checkbox('with-local-disks', 'Local disks', 'Copy them to the other node and back'),
        fields.number('timeout', 'Halt if stuck for (s)', '900', [10, 86400]),
    ];

    Ext.define('PVEHAGo.Plan', {
        extend: 'PVEHAGo.Dialog',
        xtype: 'hagoPlan',

        width: 820,
        defaultFocus: '#cancel',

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
                columns: [
                    { text: 'Node', width: 100, cell: ({ node }) => node },
                    { text: 'Guest', width: 190, cell: ({ sid }) => format.guest(sid), sortBy: ({ sid }) => sid },
                    { text: 'HA', width: 50, cell: ({ ha }) => (ha ? 'Yes' : 'No') },
                    { text: 'To', width: 100, cell: ({ target, blocked }) => (!blocked && target) || '-' },
                    { text: 'How', flex: 1, cellWrap: true, cell: wayOf },
                ],
            });
            this.fields = [...this.firstFields, ...PVEHAGo.runFields(), this.moves];
            this.callParent();
            for (const field of this.query('field[name!=timeout]')) {
                field.on('change', () => this.loadPreview());
            }
        },

        fetchPreview: async function (isWanted) {
            this.notices.setNotices('result', []);
            const { timeout: _timeout, ...options } = this.parameters();
            const turns = [];
            for (const [node, path, params] of this.planCalls()) {
                if (!isWanted()) {
                    break;
                }
                this.showBusy(`Planning for ${node}...`);
                const { plan } = await request('GET', path, { ...options, ...params });
                turns.push(...plan.nodes);
            }
            return turns;
        },

        showPreview: function (turns) {
            const rows = turns.flatMap(({ node, guests }) => guests.map((guest) => ({ node, ...guest })));
            const blocked = rows.filter((row) => row.blocked);
            const isPossible = turns.every(({ blockers }) => blockers.length === 0);
            this.moves.setRows([...blocked, ...rows.filter((row) => !row.blocked)]);
            this.notices.setNotices('result', [
                isPossible && { level: 'good', title: 'Nothing blocks this plan.' },
                blocked.length > 0 && this.blockedNotice(blocked),
                nodeNotice('critical', turns, nodeBlockers),
                nodeNotice('note', turns, notesOf),
            ]);
            return isPossible;
        },

        blockedNotice: function (blocked) {
            const stoppable = blocked.filter(({ way }) => way !== 'stop').map(({ sid }) => sid);
            const stop = () => this.fieldNamed('stop').setValue([...this.valueOfField('stop'), ...stoppable]);
            const copy = () => this.fieldNamed('with-local-disks').setValue(true);
            const mayCopy = blocked.some(({ copies }) => copies) && !this.valueOfField('with-local-disks');
            const actions = [
                mayCopy && { label: 'Copy local disks', handler: copy },
                stoppable.length > 0 && { label: 'Shut down instead', handler: stop },
            ];
            const title = `${format.some(blocked.map(({ sid }) => format.guest(sid)))} cannot leave.`;
            return { level: 'critical', title, actions: actions.filter(Boolean) };
        },

        showError: function (error) {
            this.callParent([error]);
            if (this.blocked) {
                this.moves.setRows([], 'Not available.');
            }
        },
    });
}
