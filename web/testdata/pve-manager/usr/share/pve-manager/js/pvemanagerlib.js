// Stand-in for the parts of pve-manager and proxmox-widget-toolkit that pve-ha-go-web uses.
// Each comment names the file in which the behaviour was seen.

window.gettext = (text) => text;
Ext.ns('PVE.data');

// Utils.js. An error of a route arrives with the HTTP status 200. htmlStatus is already
// encoded, and result.message is not.
Proxmox.Utils = {
    taskDescriptions: {},

    override_task_descriptions(descriptions) {
        Object.assign(Proxmox.Utils.taskDescriptions, descriptions);
    },

    describeFailure({ result, status, statusText }) {
        if (status !== 200) {
            return [status > 0 ? `Connection error ${status}: ${statusText}` : 'Connection error - server offline?'];
        }
        const details = Object.entries(result.errors ?? {}).map((entry) => entry.join(': '));
        return [`${result.message} (${result.status})`, ...details];
    },

    API2Request({ url, success, failure, callback, waitMsgTarget, ...rest }) {
        waitMsgTarget?.setLoading('Please wait...');
        Ext.Ajax.request({
            ...rest,
            url: url.startsWith('/api2') ? url : `/api2/extjs${url}`,
            headers: { CSRFPreventionToken: Proxmox.CSRFPreventionToken },
            callback(options, answered, response) {
                waitMsgTarget?.setLoading(false);
                response.result = Ext.decode(response.responseText, true) ?? {};
                const succeeded = answered && Boolean(response.result.success);
                if (!succeeded) {
                    response.htmlStatus = Proxmox.Utils.describeFailure(response).map(Ext.htmlEncode).join('<br>');
                }
                callback?.call(rest.scope, options, succeeded, response);
                (succeeded ? success : failure)?.call(rest.scope, response, options);
                if (answered && !succeeded && !failure && !callback) {
                    Ext.Msg.alert('Error', response.htmlStatus);
                }
            },
        });
    },
};

// window/TaskViewer.js. The window stays open when the task has ended.
Ext.define('Proxmox.window.TaskViewer', {
    extend: 'Ext.window.Window',
    xtype: 'proxmoxTaskViewer',
    width: 800,
    height: 500,
    modal: true,
    scrollable: true,
    taskDone: Ext.emptyFn,

    initComponent: function () {
        const [, node, , , , type, id] = this.upid.split(':');
        const known = Proxmox.Utils.taskDescriptions[type] ?? (() => `${type} ${id}`);
        this.title = `Task viewer: ${Array.isArray(known) ? `${known[0]} ${id} - ${known[1]}` : known(type, id)}`;
        this.callParent();
        this.follow(`/api2/json/nodes/${node}/tasks/${encodeURIComponent(this.upid)}`);
    },

    async follow(url) {
        const read = async (part) => {
            const response = await fetch(`${url}/${part}`);
            return response.ok ? (await response.json()).data : undefined; // pvedaemon may be restarting
        };
        const task = await read('status');
        const log = await read('log');
        if (this.destroyed) {
            return;
        }
        this.setHtml(log?.map((line) => Ext.htmlEncode(line.t)).join('<br>'));
        if (log && task?.status === 'stopped') {
            this.taskDone(task.exitstatus === 'OK');
        } else {
            setTimeout(() => this.follow(url), 1000);
        }
    },
});

// data/ResourceStore.js. It is empty until the login is complete.
PVE.data.ResourceStore = new Ext.data.Store({
    fields: [
        'type',
        'node',
        { name: 'name', type: 'string' },
        { name: 'vmid', type: 'int' },
        { name: 'hastate', defaultValue: 'unmanaged' },
    ],
    proxy: { type: 'ajax', url: '/api2/json/cluster/resources', reader: { rootProperty: 'data' } },
});

// panel/ConfigPanel.js. The items become a menu. A card is created when it is selected and
// destroyed when it is left. The list "groups" of an item is emptied.
Ext.define('PVE.panel.Config', {
    extend: 'Ext.panel.Panel',
    xtype: 'pvePanelConfig',
    layout: 'card',
    border: false,

    initComponent: function () {
        this.savedItems = {};
        this.store = new Ext.data.TreeStore({ root: { expanded: true } });
        this.insertNodes(this.items);
        this.items = [];
        this.defaults = { pveSelNode: this.pveSelNode, header: false, border: 0 };
        this.lbar = {
            width: 195,
            items: { xtype: 'treelist', itemId: 'menu', store: this.store, animation: false },
        };
        this.callParent();
        this.down('#menu').on('selectionchange', (_menu, entry) => entry && this.activateCard(entry.id));
        this.selectById(this.store.getRoot().firstChild.id);
    },

    insertNodes(items) {
        for (const item of items) {
            if (item.itemId in this.savedItems) {
                throw new Error('itemId already exists, please use another');
            }
            this.savedItems[item.itemId] = item;
            const parent = this.store.getNodeById(item.groups?.splice(0).pop()) ?? this.store.getRoot();
            parent.appendChild({
                id: item.itemId,
                text: item.title,
                iconCls: item.iconCls,
                leaf: true,
                expanded: true,
            });
        }
    },

    activateCard(itemId) {
        const previous = this.items.first();
        this.setActiveItem(this.add(this.savedItems[itemId]));
        previous?.destroy();
    },

    selectById(itemId) {
        if (!(itemId in this.savedItems)) {
            return '';
        }
        this.down('#menu').setSelection(this.store.getNodeById(itemId));
        return itemId;
    },
});

// ha/Status.js. It has a toolbar, and replaces any items that it is given.
Ext.define('PVE.ha.Status', {
    extend: 'Ext.panel.Panel',
    xtype: 'pveHAStatus',
    layout: { type: 'vbox', align: 'stretch' },
    tbar: [{ text: 'Arm HA' }],

    initComponent: function () {
        this.items = [
            { title: 'Status', height: 200 },
            { title: 'Resources', flex: 1 },
        ];
        this.callParent();
    },
});

// dc/Summary.js. It scrolls, and knows nothing about HA.
Ext.define('PVE.dc.Summary', {
    extend: 'Ext.panel.Panel',
    xtype: 'pveDcSummary',
    scrollable: true,
    items: [{ title: 'Health', height: 600 }],
});

// ha/Fencing.js
Ext.define('PVE.ha.FencingView', {
    extend: 'Ext.panel.Panel',
    xtype: 'pveFencingView',
    html: 'Use watchdog based fencing.',
});

// dc/Config.js. The HA pages need Sys.Audit.
Ext.define('PVE.dc.Config', {
    extend: 'PVE.panel.Config',
    title: 'Datacenter',

    initComponent: function () {
        this.items = [{ itemId: 'search', title: 'Search', iconCls: 'fa fa-search' }];
        if (Ext.state.Manager.get('GuiCap').dc['Sys.Audit']) {
            this.items.push(
                { itemId: 'summary', title: 'Summary', iconCls: 'fa fa-book', xtype: 'pveDcSummary' },
                { itemId: 'ha', title: 'HA', iconCls: 'fa fa-heartbeat', xtype: 'pveHAStatus' },
                { itemId: 'ha-rules', title: 'Affinity Rules', iconCls: 'fa fa-gears', groups: ['ha'] },
                {
                    itemId: 'ha-fencing',
                    title: 'Fencing',
                    iconCls: 'fa fa-bolt',
                    groups: ['ha'],
                    xtype: 'pveFencingView',
                },
            );
        }
        this.callParent();
    },
});

// node/Config.js, qemu/Config.js and lxc/Config.js
for (const type of ['node', 'qemu', 'lxc']) {
    Ext.define(`PVE.${type}.Config`, {
        extend: 'PVE.panel.Config',

        initComponent: function () {
            this.title = this.pveSelNode.id;
            this.items = [{ itemId: 'summary', title: 'Summary', iconCls: 'fa fa-book' }];
            this.callParent();
        },
    });
}

// Workspace.js. Empty regions take the space of the header, the resource tree and the task log.
// The capabilities are only known when the ticket has been renewed, after all scripts have run.
Ext.define('PVE.StdWorkspace', {
    extend: 'Ext.container.Viewport',
    xtype: 'pveStdWorkspace',
    layout: 'border',
    items: [
        { region: 'north', height: 40 },
        { region: 'west', width: 310 },
        { region: 'south', height: 210 },
        { region: 'center', id: 'content', xtype: 'container', layout: 'fit' },
    ],

    initComponent: function () {
        this.callParent();
        Proxmox.Utils.API2Request({
            url: '/access/ticket',
            params: { username: Proxmox.UserName, password: Ext.util.Cookies.get('PVEAuthCookie') },
            success: ({ result }) => {
                this.loginData = result.data;
                Proxmox.CSRFPreventionToken = result.data.CSRFPreventionToken;
                Ext.state.Manager.set('GuiCap', result.data.cap);
                Ext.TaskManager.start({ interval: 3000, run: () => PVE.data.ResourceStore.load() });
                this.selectById('root');
            },
        });
    },

    selectById(id) {
        const content = this.child('#content');
        const pveSelNode = id === 'root' ? new Ext.data.Model({ id }) : PVE.data.ResourceStore.getById(id);
        if (pveSelNode && content.child()?.pveSelNode.id !== id) {
            content.removeAll();
            content.add(Ext.create(`PVE.${pveSelNode.data.type ?? 'dc'}.Config`, { pveSelNode, workspace: this }));
        }
    },
});
