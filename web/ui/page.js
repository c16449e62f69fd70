// The base of all panels. It loads their data, and reports failed calls and a missing quorum above them.
{
    const { Source, format } = PVEHAGo;

    PVEHAGo.quorumNotice = (status) =>
        !status.quorate && {
            level: 'critical',
            title: `${status.node} has no quorum.`,
            text:
                'What it shows may be out of date, and it cannot make changes. ' +
                'Open the web interface of a node that has quorum.',
        };

    Ext.define('PVEHAGo.Page', {
        extend: 'Ext.panel.Panel',
        xtype: 'hagoPage',

        border: false,
        layout: { type: 'vbox', align: 'stretch' },

        // Every page polls the HA status. These are the seconds between two calls.
        statusInterval: 15,
        onStatus: Ext.emptyFn,

        // Returns the items of the page, and calls addSource() for their data.
        build: undefined,

        initComponent: function () {
            this.sources = [];
            this.notices = Ext.widget('hagoNotices', { dock: 'top', weight: -1 });
            this.dockedItems = [this.notices];
            this.items = this.build();
            this.addSource({
                path: 'status',
                subject: 'the HA status',
                interval: this.statusInterval,
                grids: this.statusGrids,
                onData: (status) => {
                    this.status = status;
                    this.notices.setNotices('quorum', [PVEHAGo.quorumNotice(status)]);
                    this.onStatus(status);
                },
            });
            this.callParent();
            this.reload();
        },

        // Takes the options of a Source. `subject` names the data in an error message, and `grids` show the data.
        addSource: function ({ subject, grids = [], onData, ...options }) {
            let loadedAt;
            const source = new Source(this, {
                ...options,
                onData: (data) => {
                    onData(data);
                    loadedAt = Date.now() / 1000;
                    this.notices.setNotices(subject, []);
                },
                onError: (error) => {
                    const age = loadedAt ? ` The data shown is from ${format.time(loadedAt)}.` : '';
                    const text = format.sentence(error.message) + age;
                    this.notices.setNotices(subject, [{ level: 'warning', title: `Cannot load ${subject}:`, text }]);
                    for (const grid of grids) {
                        grid.showUnavailable();
                    }
                },
            });
            this.sources.push(source);
            return source;
        },

        reload: async function () {
            if (!this.destroyed) {
                await Promise.all(this.sources.map((source) => source.reload()));
            }
        },

        // For data that is too expensive to poll often. `state` is the part of the status whose change outdates it.
        reloadAfterChange: function (state) {
            const text = JSON.stringify(state);
            const hasChanged = this.lastState !== undefined && this.lastState !== text;
            this.lastState = text;
            if (hasChanged) {
                this.reload();
            }
        },

        reloadButton: function () {
            const iconCls = 'fa fa-refresh';
            const handler = async (button) => {
                button.setIconCls(`${iconCls} fa-spin`);
                await this.reload();
                if (!button.destroyed) {
                    button.setIconCls(iconCls);
                }
            };
            return { text: 'Reload', iconCls, handler };
        },
    });
}
