// A stack of coloured messages, which takes no space while it is empty.
//
// A notice is { level, title, text, actions }, where an action is { label, handler }. Notices are set by topic, so
// that several sources can share one stack.
{
    const { badge, encode, html } = PVEHAGo;

    const levels = ['critical', 'warning', 'good', 'note', 'busy'];

    const render = ({ level, title, text, actions = [] }) => html`
        <div class="hago-notice hago-${level}">
            ${badge(level)}
            <div class="hago-notice-text"><b class="hago-strong">${title}</b> ${text}</div>
            ${actions.map((action) => html`<button type="button" class="hago-action">${action.label}</button>`)}
        </div>`;

    Ext.define('PVEHAGo.Notices', {
        extend: 'Ext.Component',
        xtype: 'hagoNotices',

        cls: 'hago-notices x-selectable',
        ariaRole: 'status',

        initComponent: function () {
            this.topics = new Map();
            this.callParent();
            this.on({ element: 'el', delegate: 'button', click: this.onAction, scope: this });
        },

        // Replaces the notices of a topic. Entries that are not objects are left out.
        setNotices: function (topic, notices) {
            this.topics.set(topic, notices.filter(Ext.isObject));
            const all = [...this.topics.values()].flat();
            all.sort((a, b) => levels.indexOf(a.level) - levels.indexOf(b.level));
            this.buttonActions = all.flatMap((notice) => notice.actions ?? []);

            // An update would clear the focus and any text that the user has selected.
            const content = encode(html`<div class="hago-notice-list">${all.map(render)}</div>`);
            if (content !== this.shownContent) {
                this.shownContent = content;
                this.setHtml(content);
            }
        },

        onAction: function (_event, button) {
            this.buttonActions[this.el.query('button').indexOf(button)].handler();
        },
    });
}
