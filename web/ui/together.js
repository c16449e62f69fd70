// The groups of `ha-manager together`: guests that stay on one node, and start in a given order.
{
    const { allGuests, caution, fields, format, lines, paragraph, request, secondary } = PVEHAGo;

    const help = 'reference/policies.md#together';

    const pathOf = (rule) => `together/${encodeURIComponent(rule)}`;

    // The route has a row for each member.
    const groupsOf = (members) => {
        const rules = [...new Set(members.map(({ rule }) => rule))];
        return rules.map((rule) => ({ rule, members: members.filter((member) => member.rule === rule) }));
    };

    const memberLines = (group, textOf) => lines(group.members.map((member, index) => textOf(member, index) || '-'));

    const addGroup = (onDone) =>
        Ext.widget('hagoDialog', {
            heading: 'Add: Group',
            submitText: 'Add',
            help,
            fields: [
                paragraph(secondary('The guests stay on one node, start in this order, and stop in reverse.')),
                fields.identifier('rule'),
                {
                    ...fields.guests('resources', 'Guests', allGuests()),
                    allowBlank: false,
                    validator() {
                        return this.getValue()?.length >= 2 || 'Choose at least two guests.';
                    },
                },
                caution('Guests on different nodes are moved, and guests outside HA are added to HA and started.'),
            ],
            submit() {
                return request('POST', 'together', this.parameters());
            },
            onDone,
        });

    const setState = ({ rule }, onDone) =>
        Ext.widget('hagoDialog', {
            heading: `Request a state for the group ${rule}`,
            help,
            width: 460,
            fields: [
                fields.choice('state', 'Request State', [
                    ['started', 'started'],
                    ['stopped', 'stopped'],
                    ['disabled', 'disabled'],
                    ['ignored', 'ignored'],
                ]),
            ],
            submit() {
                return request('PUT', pathOf(rule), this.parameters());
            },
            onDone,
        });

    const removeGroup = ({ rule }, onDone) =>
        Ext.widget('hagoDialog', {
            heading: 'Remove group',
            submitText: 'Remove',
            width: 460,
            fields: [paragraph(`This removes the affinity rule '${rule}' and its start order. The guests stay in HA.`)],
            submit: () => request('DELETE', pathOf(rule)),
            onDone,
        });

    // Returns the grid of the groups, and adds its source to a page.
    PVEHAGo.groupsGrid = (page) => {
        const reload = () => page.reload();
        const grid = Ext.widget('hagoGrid', {
            itemId: 'groups',
            title: 'Together',
            whenEmpty: 'There are no groups. Add one for guests that belong on one node and start in order.',
            keyOf: ({ rule }) => rule,
            tbar: [
                { text: 'Add', changes: true, handler: () => addGroup(reload) },
                { text: 'Start or stop', changes: true, isDefault: true, onRow: (group) => setState(group, reload) },
                { text: 'Remove', changes: true, onRow: (group) => removeGroup(group, reload) },
            ],
            columns: [
                { text: 'Name', width: 140, cell: ({ rule }) => rule, sortBy: ({ rule }) => rule },
                {
                    text: 'Guests in their start order',
                    flex: 1,
                    cell: (group) => memberLines(group, ({ resource }, i) => `${i + 1}. ${format.guest(resource)}`),
                },
                { text: 'Node', width: 120, cell: (group) => memberLines(group, ({ node }) => node) },
                { text: 'State', width: 120, cell: (group) => memberLines(group, ({ state }) => state) },
            ],
        });
        page.addSource({
            path: 'together',
            subject: 'the groups',
            interval: 15,
            grids: [grid],
            onData: (members) => grid.setRows(groupsOf(members)),
        });
        return grid;
    };
}
