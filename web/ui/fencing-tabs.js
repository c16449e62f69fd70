// Datacenter > HA > Fencing: the status of the nodes, and the configuration of fencing.
{
    // A page polls for as long as it exists, so only the visible tab has one.
    const tab = (itemId, title, xtype) => ({
        itemId,
        title: gettext(title),
        layout: 'fit',
        border: false,
        listeners: {
            activate: (panel) => panel.add({ xtype }),
            deactivate: (panel) => panel.removeAll(),
        },
    });

    Ext.define('PVEHAGo.FencingTabs', {
        extend: 'Ext.tab.Panel',
        xtype: 'hagoFencingTabs',

        border: false,

        initComponent: function () {
            this.items = [
                tab('status-tab', 'Status', 'hagoFencing'),
                tab('devices-tab', 'Devices', 'hagoFenceDevices'),
                tab('options-tab', 'Options', 'hagoFenceOptions'),
            ];
            this.callParent();
        },
    });

    Proxmox.Utils.override_task_descriptions({
        hafencetest: ['Fence device', 'Test'],
        hafencedrill: ['Node', 'Fence Drill'],
    });
}
