// Adds the panels to Proxmox's menus. This is the only file that changes the behaviour of Proxmox's interface.
//
// It comes last, so an exception while any other file loads leaves that interface untouched. Everything that Proxmox
// calls here catches its exceptions, because one in PVE.panel.Config would take the whole Datacenter view with it.
{
    const { backend, badge, encode, format, isHAGuest, mayRead } = PVEHAGo;

    const attempt = (action, onError) => {
        try {
            action();
        } catch (error) {
            console.error('pve-ha-go-web:', error);
            onError?.(error);
        }
    };

    // Returns a menu entry. Proxmox creates only an empty panel for it, which then creates the page.
    const entry = (itemId, title, icon, page, help) => ({
        xtype: 'panel',
        onlineHelp: PVEHAGo.onlineHelp(help),
        itemId,
        title,
        iconCls: `fa fa-${icon}`,
        layout: 'fit',
        listeners: {
            beforerender: (panel) =>
                attempt(
                    () => panel.add(Ext.widget({ ...page })),
                    (error) => {
                        const text = badge('critical', `This panel of pve-ha-go-web has failed: ${error}`);
                        panel.add({ xtype: 'component', padding: 10, html: encode(text) });
                    },
                ),
        },
    });

    const datacenterEntries = () => {
        const common = [
            entry('hago-health', 'Health', 'stethoscope', { xtype: 'hagoHealth' }, 'reference/doctor.md'),
            entry('hago-history', 'History', 'history', { xtype: 'hagoHistory' }, 'tasks/history.md'),
            entry(
                'hago-maintenance',
                'Maintenance',
                'wrench',
                { xtype: 'hagoMaintenance' },
                'tasks/web.md#empty-or-reboot-nodes',
            ),
        ];
        if (backend === 'observer') {
            return [...common, entry('hago-observer', 'Observer', 'eye', { xtype: 'hagoObserver' }, 'tasks/watch.md')];
        }
        return [
            // It has the ID of Proxmox's own entry, so that it replaces that entry and bookmarks keep working.
            entry('ha-fencing', 'Fencing', 'bolt', { xtype: 'hagoFencingTabs' }, 'tasks/fence-devices.md'),
            ...common,
            entry('hago-policies', 'Policies', 'list-ol', { xtype: 'hagoPolicies' }, 'tasks/policies.md'),
        ];
    };

    Ext.define('PVEHAGo.BannerPlugin', {
        extend: 'Ext.plugin.Abstract',
        alias: 'plugin.hagoBanner',

        urgentOnly: false,

        init: function (panel) {
            attempt(() => panel.addDocked(Ext.widget('hagoBanner', { urgentOnly: this.urgentOnly })));
        },
    });

    // The pages of the Datacenter that get the banner. People look at Summary first, so it shows what is urgent.
    const banners = new Map([
        ['ha', { ptype: 'hagoBanner' }],
        ['summary', { ptype: 'hagoBanner', urgentOnly: true }],
    ]);

    const withBanner = (item) => {
        const banner = banners.get(item.itemId);
        return banner ? { ...item, plugins: [...Ext.Array.from(item.plugins), { ...banner }] } : item;
    };

    // Proxmox throws if an ID occurs twice, so an added entry replaces one with the same ID.
    const withEntries = (items, entries) => {
        const added = new Set(entries.map(({ itemId }) => itemId));
        return [...items.filter(({ itemId }) => !added.has(itemId)), ...entries];
    };

    // A node's menu is longer than a small window, so its entry does not go to the end.
    const withEntryAfter = (itemId, items, added) => {
        const others = items.filter((item) => item.itemId !== added.itemId);
        return others.toSpliced(others.findIndex((item) => item.itemId === itemId) + 1, 0, added);
    };

    const extendedItems = ({ items, pveSelNode }) => {
        if (items?.some(({ itemId }) => itemId === 'ha')) {
            return withEntries(
                items.map(withBanner),
                datacenterEntries().map((item) => ({ ...item, groups: ['ha'] })),
            );
        }
        if (items && isHAGuest(pveSelNode.data) && mayRead()) {
            const page = { xtype: 'hagoGuest', sid: format.sid(pveSelNode.data) };
            return withEntries(items, [entry('hago-guest', 'HA', 'heartbeat', page, 'tasks/web.md#the-panels')]);
        }
        if (items && pveSelNode.data.type === 'node' && mayRead()) {
            const page = { xtype: 'hagoNode', node: pveSelNode.data.node };
            return withEntryAfter(
                'summary',
                items,
                entry('hago-node', 'HA', 'heartbeat', page, 'tasks/reboot.md#work-on-one-node'),
            );
        }
        return items;
    };

    const isDatacenter = (panel) => panel.pveSelNode.id === 'root';

    // The entry that the next Datacenter panel opens. Proxmox creates that panel some time after its selection.
    let wantedEntry;

    // Opens an entry of the Datacenter's menu, from wherever the user is.
    PVEHAGo.openPanel = (itemId) => {
        const datacenter = Ext.ComponentQuery.query('pvePanelConfig').findLast(isDatacenter);
        if (datacenter?.isVisible(true)) {
            datacenter.selectById(itemId);
            return;
        }
        wantedEntry = itemId;
        Ext.ComponentQuery.query('pveStdWorkspace')[0].selectById('root');
    };

    const openWantedEntry = (panel) => {
        if (wantedEntry && isDatacenter(panel)) {
            panel.selectById(wantedEntry);
            wantedEntry = undefined;
        }
    };

    if (backend !== 'none') {
        Ext.define('PVEHAGo.Menu', {
            override: 'PVE.panel.Config',

            initComponent: function () {
                attempt(() => {
                    this.items = extendedItems(this);
                });
                this.callParent();
                attempt(() => openWantedEntry(this));
            },
        });

        Proxmox.Utils.override_task_descriptions({
            hamaintenance: ['Node', 'HA Maintenance'],
            hadrain: ['Node', 'Drain'],
            hareturn: ['Node', 'Return from Drain'],
            hadrill: ['Node', 'Watchdog Drill'],
            hafenceconfirm: ['Node', 'Confirm Off'],
            hareboot: ['', 'Cluster Reboot'],
            harebootcancel: ['', 'Cancel Cluster Reboot'],
            hahalt: ['', 'Halt Drain or Cluster Reboot'],
            hashutdown: ['', 'HA Cluster Shutdown'],
            haclusterstart: ['', 'HA Cluster Start'],
        });
    }
}
