// Datacenter > HA > Fencing: the status of the nodes, and the configuration of fencing.
{
    Ext.define('PVEHAGo.FencingTabs', {
        extend: 'Ext.panel.Panel',
        xtype: 'hagoFencingTabs',

        border: false,
        layout: 'fit',
        items: { xtype: 'hagoFencing' },
    });
}
