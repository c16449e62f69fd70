// Datacenter > HA > History: a timeline above a list of events. The HA tab of a guest uses the same list.
{
    const { eventIcon, format, html, isRoutine } = PVEHAGo;

    const maxEvents = 2000;

    const periods = [
        ['1h', 'Last hour'],
        ['24h', 'Last 24 hours'],
        ['7d', 'Last 7 days'],
        ['30d', 'Last 30 days'],
        ['all', 'Everything'],
    ];

    const causeOf = ({ what, cause, probably }) => {
        const label = what === 'fenced' || what === 'takeover' ? format.fencingMethod(cause) : format.label(cause);
        return probably ? `${label} (probably)` : label;
    };

    const eventGrid = (config) =>
        Ext.widget('hagoGrid', {
            itemId: 'events',
            keyOf: (event) => event.index,
            columns: [
                { text: 'Time', width: 165, cell: (event) => format.time(event.time), sortBy: (event) => event.index },
                { text: 'Node', width: 80, cell: (event) => event.node, sortBy: (event) => event.node ?? '' },
                {
                    text: 'Event',
                    flex: 1,
                    cellWrap: true,
                    cell: (event) => html`${eventIcon(event.what)} ${format.withNames(event.text)}`,
                },
                { text: 'Cause', width: 145, cellWrap: true, cell: causeOf, sortBy: causeOf },
            ],
            ...config,
        });

    // Loads the history for a page. Asking a lost node takes seconds, and that is when the history is needed most.
    // The record of this node is therefore shown first, and replaced once the other nodes have answered.
    const addHistorySource = (page, { grid, params, onEvents }) => {
        let local = true;
        const source = page.addSource({
            path: 'history',
            subject: 'the history',
            grids: [grid],
            params: () => ({ ...params(), limit: maxEvents, local: Number(local) }),
            onData: (history) => {
                const events = history.lines.map((line, index) => ({ ...line, index, at: Date.parse(line.time) }));
                onEvents(events, history.omitted ?? 0);
                if (local) {
                    local = false;
                    source.reload();
                    return;
                }
                const reasons = history.unasked.map(({ node, reason }) => `${node}: ${reason}`).join('\n');
                const nodes = format.some(history.unasked.map(({ node }) => node));
                const text = html`<span title="${reasons}">No answer from ${nodes}, so events may be missing.</span>`;
                page.notices.setNotices('unasked', [nodes && { level: 'note', text }]);
            },
        });
        return source;
    };

    Ext.define('PVEHAGo.History', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoHistory',

        build: function () {
            this.timeline = Ext.widget('hagoTimeline', { listeners: { pick: (events) => this.onPick(events) } });
            this.list = eventGrid({ flex: 1 });
            this.period = Ext.widget('combobox', {
                name: 'period',
                ariaLabel: 'Period',
                store: periods,
                value: '24h',
                editable: false,
                width: 140,
                listeners: { change: () => this.loadUntil(undefined) },
            });
            this.search = Ext.widget('textfield', {
                name: 'filter',
                ariaLabel: 'Filter',
                emptyText: 'Filter by guest, node, cause or text',
                width: 245,
                listeners: { change: { fn: () => this.showEvents(), buffer: 200 } },
            });
            this.zoomOut = Ext.widget('button', {
                text: 'Zoom out',
                iconCls: 'fa fa-search-minus',
                disabled: true,
                handler: () => this.zoomTo(undefined),
            });
            this.hideRoutine = Ext.widget('checkbox', {
                name: 'hide-routine',
                boxLabel: 'Hide routine',
                autoEl: { tag: 'div', title: 'Hide commands, changes of the configuration, starts and stops' },
                listeners: { change: () => this.showEvents() },
            });
            this.tbar = [this.reloadButton(), '-', this.period, this.zoomOut, '->', this.hideRoutine, this.search];
            this.source = addHistorySource(this, {
                grid: this.list,
                params: () => ({
                    ...(this.period.getValue() !== 'all' && { since: this.period.getValue() }),
                    ...(this.until && { until: this.until }),
                }),
                onEvents: (events, omitted) => {
                    this.allEvents = events;
                    this.showPaging(omitted);
                    this.showEvents();
                },
            });
            return [this.timeline, this.list];
        },

        onStatus: function (status) {
            const nodes = status.nodes.map(({ node }) => node);
            if (!Ext.Array.equals(nodes, this.nodes ?? [])) {
                this.nodes = nodes;
                this.showEvents();
            }
        },

        showPaging: function (omitted) {
            const actions = [];
            if (omitted > 0) {
                // Pages overlap by a second so that no event is skipped, unless one second fills a whole page.
                const oldest = Math.floor(this.allEvents[0].at / 1000);
                const until = oldest === this.until ? oldest - 1 : oldest;
                actions.push({ label: 'Older', handler: () => this.loadUntil(until) });
            }
            if (this.until) {
                actions.push({ label: 'Newest', handler: () => this.loadUntil(undefined) });
            }
            const text = `The list and the filter cover only ${this.allEvents.length} of the events in this period.`;
            this.notices.setNotices('paging', [actions.length > 0 && { level: 'note', text, actions }]);
        },

        loadUntil: function (seconds) {
            this.until = seconds;
            this.zoomTo(undefined);
            this.source.reload();
        },

        showEvents: function () {
            if (!this.allEvents) {
                return;
            }
            const words = this.search.getValue().toLowerCase().split(/\s+/).filter(Boolean);
            const textOf = (event) =>
                [format.withNames(event.text), event.node, event.sid && format.guest(event.sid), causeOf(event)]
                    .join(' ')
                    .toLowerCase();
            const shown = this.allEvents
                .filter(({ at }) => !this.zoom || (at >= this.zoom.from && at <= this.zoom.to))
                .filter((event) => !this.hideRoutine.getValue() || !isRoutine(event))
                .filter((event) => words.every((word) => textOf(event).includes(word)));

            this.timeline.draw(this.nodes ?? [], this.allEvents, shown);
            const whenEmpty = this.allEvents.length > 0 ? 'No event matches.' : 'Nothing was recorded in this period.';
            this.list.setRows([...shown].reverse(), whenEmpty);
        },

        // Selects the first event of a marker. If the marker covers several seconds, it also zooms in on them, with
        // a margin for what happened on other nodes just before and after.
        onPick: function (events) {
            const length = events.at(-1).at - events[0].at;
            if (length > 1000) {
                this.zoomTo({ from: events[0].at - length, to: events.at(-1).at + length });
            }
            this.list.selectRow(events[0]);
        },

        zoomTo: function (range) {
            this.zoom = range;
            this.zoomOut.setDisabled(!range);
            this.showEvents();
        },
    });

    Object.assign(PVEHAGo, { eventGrid, addHistorySource });
}
