// Datacenter > HA > Maintenance: a preview of the moves and blockers, and then the progress of emptying a node.
{
    const { badge, encode, format, html, paragraph, request, toolbarTitle } = PVEHAGo;

    const isInMaintenance = (node) => node.maintenance_requested || node.state === 'maintenance';

    const stateOf = (node) => {
        if (node.queued) {
            return badge('busy', 'Request queued');
        }
        if (isInMaintenance(node)) {
            const isEmpty = node.state === 'maintenance' && node.active === 0;
            return isEmpty ? badge('note', 'In maintenance') : badge('busy', 'Moving guests away');
        }
        return badge(node.state === 'online' ? 'good' : 'critical', format.label(node.state));
    };

    const progressOf = (node) => {
        if (!isInMaintenance(node)) {
            return `${node.active} active`;
        }
        const total = node.moved + node.active;
        const bar = total > 0 && html`<progress class="hago-progress" max="${total}" value="${node.moved}"></progress>`;
        const stuck = node.stuck > 0 && badge('warning', `${node.stuck} frozen or in error`);
        return html`${bar} ${node.moved} moved, ${node.active} left ${stuck}`;
    };

    const hasMoved = (service) => Boolean(service.maintenance_node) && service.node !== service.maintenance_node;

    // Such a guest does not count as active and is not moved, but it may still be running.
    const isStuck = (service) => ['error', 'freeze'].includes(service.crm_state);

    const guestProgress = (service) => {
        if (service.target) {
            return badge('busy', `Moving to ${service.target}`);
        }
        if (service.delay) {
            return badge('warning', Ext.String.capitalize(service.delay.text));
        }
        if (hasMoved(service)) {
            return badge('good', `Moved; returns to ${service.maintenance_node} afterwards`);
        }
        return service.crm_state === 'stopped' ? badge('off', 'Stays on its node') : badge('warning', 'Not moved yet');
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

    const previewOf = (node) => ({ heading: `Maintenance of ${node}`, previewParams: { maintenance: node } });

    const pathOf = (node) => `maintenance/${encodeURIComponent(node)}`;

    Ext.define('PVEHAGo.Maintenance', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoMaintenance',

        statusInterval: 3,

        build: function () {
            this.nodes = Ext.widget('hagoGrid', {
                itemId: 'nodes',
                flex: 2,
                whenEmpty: 'HA is not active yet. It starts when the first resource is added.',
                keyOf: ({ node }) => node,
                tbar: [
                    {
                        text: 'Preview',
                        isDefault: true,
                        onRow: ({ node }) => Ext.widget('hagoPrediction', previewOf(node)),
                    },
                    '-',
                    {
                        text: 'Start maintenance',
                        iconCls: 'fa fa-wrench',
                        changes: true,
                        enabledFor: (node) => node.state === 'online' && !node.maintenance_requested,
                        onRow: ({ node }) => this.startMaintenance(node),
                    },
                    {
                        text: 'End maintenance',
                        changes: true,
                        enabledFor: (node) => node.maintenance_requested || node.queued,
                        onRow: ({ node }) => this.endMaintenance(node),
                    },
                ],
                columns: [
                    { text: 'Node', width: 180, cell: ({ node }) => node, sortBy: ({ node }) => node },
                    { text: 'Status', width: 200, cell: stateOf },
                    { text: 'HA guests', flex: 1, cell: progressOf },
                ],
            });
            this.guests = Ext.widget('hagoGrid', {
                itemId: 'guests',
                flex: 3,
                whenEmpty: 'No guest is affected by maintenance.',
                keyOf: ({ sid }) => sid,
                tbar: [toolbarTitle('Affected guests'), { text: 'Details', isDefault: true, onRow: showGuest }],
                columns: [
                    { text: 'Guest', width: 180, cell: ({ sid }) => format.guest(sid), sortBy: ({ sid }) => sid },
                    { text: 'Node', width: 100, cell: ({ node }) => node, sortBy: ({ node }) => node },
                    { text: 'State', width: 100, cell: ({ state }) => state, sortBy: ({ state }) => state },
                    { text: 'Progress', flex: 1, cellWrap: true, cell: guestProgress },
                ],
            });
            this.statusGrids = [this.nodes, this.guests];
            return [this.nodes, { xtype: 'splitter' }, this.guests];
        },

        onStatus: function ({ nodes, services }) {
            const rows = nodes.map(({ node, state, maintenance_requested, ...report }) => ({
                node,
                state,
                maintenance_requested,
                queued: report.maintenance_request_queued,
                active: report.active_services,
                moved: services.filter((service) => service.maintenance_node === node && hasMoved(service)).length,
                stuck: services.filter((service) => service.node === node && isStuck(service)).length,
            }));
            this.nodes.setRows(rows);

            const emptied = new Set(nodes.filter(isInMaintenance).map(({ node }) => node));
            const affected = services.filter((service) => emptied.has(service.node) || hasMoved(service));
            this.guests.setRows(affected.sort((a, b) => hasMoved(a) - hasMoved(b)));
        },

        startMaintenance: function (node) {
            Ext.widget('hagoPrediction', {
                ...previewOf(node),
                submitText: 'Start maintenance',
                submit: () => request('POST', pathOf(node)),
                onDone: (upid) => {
                    Ext.create('Proxmox.window.TaskViewer', { upid }).show();
                    this.reload();
                },
            });
        },

        endMaintenance: function (node) {
            Ext.widget('hagoDialog', {
                heading: `End maintenance of ${node}`,
                submitText: 'End maintenance',
                fields: [paragraph(`The guests that have left ${node} will move back. This restarts containers.`)],
                submit: () => request('DELETE', pathOf(node)),
                onDone: () => this.reload(),
            });
        },
    });
}
