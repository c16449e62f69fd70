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
    const entry = (itemId, title, icon, page) => ({
        xtype: 'panel',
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
            entry('hago-health', 'Health', 'stethoscope', { xtype: 'hagoHealth' }),
            entry('hago-history', 'History', 'history', { xtype: 'hagoHistory' }),
            entry('hago-maintenance', 'Maintenance', 'wrench', { xtype: 'hagoMaintenance' }),
        ];
        if (backend === 'observer') {
            return [...common, entry('hago-observer', 'Observer', 'eye', { xtype: 'hagoObserver' })];
        }
        return [
            // It has the ID of Proxmox's own entry, so that it replaces that entry and bookmarks keep working.
            {
                ...entry('ha-fencing', 'Fencing', 'bolt', { xtype: 'hagoFencingTabs' }),
                onlineHelp: 'ha_manager_fencing',
            },
            ...common,
            entry('hago-policies', 'Policies', 'list-ol', { xtype: 'hagoPolicies' }),
        ];
    };

    Ext.define('PVEHAGo.BannerPlugin', {
        extend: 'Ext.plugin.Abstract',
        alias: 'plugin.hagoBanner',

        init: (panel) => attempt(() => panel.addDocked(Ext.widget('hagoBanner'))),
    });

    const withBanner = (item) => ({ ...item, plugins: [...Ext.Array.from(item.plugins), 'hagoBanner'] });

    // Proxmox throws if an ID occurs twice, so an added entry replaces one with the same ID.
    const withEntries = (items, entries) => {
        const added = new Set(entries.map(({ itemId }) => itemId));
        return [...items.filter(({ itemId }) => !added.has(itemId)), ...entries];
    };

    const extendedItems = ({ items, pveSelNode }) => {
        if (items?.some(({ itemId }) => itemId === 'ha')) {
            return withEntries(
                items.map((item) => (item.itemId === 'ha' ? withBanner(item) : item)),
                datacenterEntries().map((item) => ({ ...item, groups: ['ha'] })),
            );
        }
        if (items && isHAGuest(pveSelNode.data) && mayRead()) {
            const page = { xtype: 'hagoGuest', sid: format.sid(pveSelNode.data) };
            return withEntries(items, [entry('hago-guest', 'HA', 'heartbeat', page)]);
        }
        return items;
    };

    if (backend !== 'none') {
        Ext.define('PVEHAGo.Menu', {
            override: 'PVE.panel.Config',

            initComponent: function () {
                attempt(() => {
                    this.items = extendedItems(this);
                });
                this.callParent();
            },
        });

        Proxmox.Utils.override_task_descriptions({ hamaintenance: ['Node', 'HA Maintenance'] });
    }
}
