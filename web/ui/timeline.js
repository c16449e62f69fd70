// A timeline with one lane for each node, and one for events of the whole cluster.
//
// Its events are the lines of `ha-manager history`, oldest first, with their time in milliseconds as `at`. Events that
// are too close to tell apart share one marker. A click on a marker fires `pick` with its events.
{
    const { encode, format, html } = PVEHAGo;

    const slots = 30;
    const crowdedFrom = 30; // markers
    const ticks = 4;
    const maxTooltipLines = 8;
    const clusterLane = '';

    // The symbol of each kind of event. A shared marker shows the kind that comes first here.
    const symbols = new Map([
        ['lost', { icon: 'fa-times-circle critical', label: 'Node lost' }],
        ['confirmed', { icon: 'fa-user warning', label: 'Confirmed off' }],
        ['fenced', { icon: 'fa-bolt critical', label: 'Fenced' }],
        ['down', { icon: 'fa-power-off critical', label: 'Unclean boot' }],
        ['error', { icon: 'fa-exclamation-circle critical', label: 'Error' }],
        ['start-failed', { icon: 'fa-exclamation-triangle warning', label: 'Failed action' }],
        ['stop-failed', { icon: 'fa-exclamation-triangle warning', label: 'Failed action' }],
        ['task-failed', { icon: 'fa-exclamation-triangle warning', label: 'Failed action' }],
        ['move-failed', { icon: 'fa-exclamation-triangle warning', label: 'Failed action' }],
        ['refused', { icon: 'fa-ban warning', label: 'Refused' }],
        ['waiting', { icon: 'fa-hourglass-half warning', label: 'Waiting' }],
        ['fencing', { icon: 'fa-bolt warning', label: 'Fencing' }],
        ['device', { icon: 'fa-plug warning', label: 'Fence device' }],
        ['restarted', { icon: 'fa-repeat warning', label: 'Restarted' }],
        ['moved', { icon: 'fa-paper-plane info-blue', label: 'Moved' }],
        ['maintenance', { icon: 'fa-wrench info-blue', label: 'Maintenance' }],
        ['shutdown', { icon: 'fa-power-off info-blue', label: 'Shutdown' }],
        ['joined', { icon: 'fa-check-circle good', label: 'Joined' }],
        ['started', { icon: 'fa-play good', label: 'Started' }],
        ['stopped', { icon: 'fa-stop hago-secondary', label: 'Stopped' }],
        ['moving', { icon: 'fa-paper-plane-o info-blue', label: 'Moving' }],
        ['master', { icon: 'fa-star info-blue', label: 'Master' }],
        ['command', { icon: 'fa-user hago-secondary', label: 'Command' }],
        ['config', { icon: 'fa-cog hago-secondary', label: 'Configuration' }],
        ['gap', { icon: 'fa-question-circle hago-secondary', label: 'Not recorded' }],
    ]);

    const otherSymbol = { icon: 'fa-circle-o hago-secondary', label: 'Other' };
    const routineSymbol = { icon: 'hago-secondary', text: '•', label: 'Routine' };

    // What happens all the time in a healthy cluster.
    const routineKinds = new Set([
        'added',
        'begin',
        'command',
        'config',
        'frozen',
        'moving',
        'removed',
        'started',
        'stopped',
        'thawed',
    ]);

    const isRoutine = (event) => routineKinds.has(event.what);

    const renderSymbol = ({ icon, text }) => html`<i class="fa fa-fw ${icon}">${text}</i>`;

    const eventIcon = (what) => {
        const symbol = symbols.get(what) ?? otherSymbol;
        return html`<span title="${symbol.label}">${renderSymbol(symbol)}</span>`;
    };

    // In a crowded timeline, a marker with only routine events is a dot, and the others show what is not routine.
    const symbolOf = (events, isCrowded) => {
        const shown = isCrowded ? events.filter((event) => !isRoutine(event)) : events;
        if (shown.length === 0) {
            return routineSymbol;
        }
        const kinds = new Set(shown.map((event) => event.what));
        return symbols.get([...symbols.keys()].find((what) => kinds.has(what))) ?? otherSymbol;
    };

    // Explains the symbols that the markers use.
    const renderLegend = (markers) => {
        const used = new Set(markers.map(({ symbol }) => symbol.label));
        const all = [...symbols.values(), otherSymbol, routineSymbol];
        const byLabel = new Map(all.map((symbol) => [symbol.label, symbol]));
        const entries = [...byLabel.values()]
            .filter(({ label }) => used.has(label))
            .map((symbol) => html`<span>${renderSymbol(symbol)}${symbol.label}</span>`);
        return html`<div class="hago-axis hago-legend"
            style="justify-content: start; flex-wrap: wrap; column-gap: 10px; padding-left: 10px">${entries}</div>`;
    };

    // Maps the time from the first to the last event onto the width of a lane, with half a slot to spare on each side.
    const scaleOf = (events) => {
        const start = events[0].at;
        const length = Math.max(events.at(-1).at - start, ticks * 1000);
        const slot = (at) => Math.round(((at - start) / length) * (slots - 1));
        const percent = (at) => Ext.Number.constrain(((slot(at) + 0.5) / slots) * 100, 0, 100);
        return { start, length, slot, percent };
    };

    // Returns the periods in which a node was not a cluster member. If the record has missed its return, the period
    // ends with the next event that shows the node to be running.
    const absences = (node, events) => {
        const periods = [];
        for (const { what, at } of events.filter((event) => event.node === node)) {
            const isAbsent = periods.at(-1)?.to === Infinity;
            if (what === 'lost' && !isAbsent) {
                periods.push({ from: at, to: Infinity });
            } else if (isAbsent && ['joined', 'started', 'master'].includes(what)) {
                periods.at(-1).to = at;
            }
        }
        return periods;
    };

    const renderAbsence = ({ from, to }, scale) => {
        const position = `left: ${scale.percent(from)}%; right: ${100 - scale.percent(to)}%`;
        return html`<div class="hago-absence" style="${position}" title="Not a member of the cluster"></div>`;
    };

    const renderMarker = ({ index, events, symbol, showsCount }, scale) => {
        const tooltip = events
            .slice(0, maxTooltipLines)
            .map((event) => `${format.time(event.time)} ${format.withNames(event.text)}`);
        if (events.length > maxTooltipLines) {
            tooltip.push(`and ${events.length - maxTooltipLines} more`);
        }
        const count = showsCount && html`<sup>${events.length}</sup>`;
        return html`<button type="button" class="hago-marker" value="${index}" title="${tooltip.join('\n')}"
            style="left: ${scale.percent(events[0].at)}%">${renderSymbol(symbol)}${count}</button>`;
    };

    // Draws a line to a marker from each lane that one of its guests came from.
    const renderMoves = ({ lane, events }, lanes, scale) => {
        const origins = new Set(events.filter(({ what, from }) => what === 'moved' && from).map(({ from }) => from));
        return [...origins].map((origin) => {
            const distance = (lanes.indexOf(origin) - lanes.indexOf(lane)) * 100;
            const extent = `top: ${50 + Math.min(distance, 0)}%; height: ${Math.abs(distance)}%`;
            return html`<div class="hago-move" style="left: ${scale.percent(events[0].at)}%; ${extent}"></div>`;
        });
    };

    const renderAxis = ({ start, length }) => {
        const pattern = length > 12 * 3600 * 1000 ? 'M d H:i' : 'H:i:s';
        const times = Array.from({ length: ticks + 1 }, (_, i) => new Date(start + (length * i) / ticks));
        const labels = times.map((time) => html`<span>${Ext.Date.format(time, pattern)}</span>`);
        return html`<div class="hago-axis hago-secondary">${labels}</div>`;
    };

    const markersOf = (events, scale) => {
        const markers = new Map();
        for (const event of events) {
            const lane = event.node ?? clusterLane;
            const key = `${scale.slot(event.at)} ${lane}`;
            if (!markers.has(key)) {
                markers.set(key, { index: markers.size, lane, events: [] });
            }
            markers.get(key).events.push(event);
        }
        const isCrowded = markers.size >= crowdedFrom;
        return [...markers.values()].map((marker) => ({
            ...marker,
            symbol: symbolOf(marker.events, isCrowded),
            showsCount: !isCrowded && marker.events.length > 1,
        }));
    };

    Ext.define('PVEHAGo.Timeline', {
        extend: 'Ext.Component',
        xtype: 'hagoTimeline',

        initComponent: function () {
            this.callParent();
            this.on({
                element: 'el',
                delegate: 'button',
                click: (_event, button) => this.fireEvent('pick', this.markers[button.value].events),
            });
        },

        // Draws markers for `shown`. Lanes and absences come from `all`, so that a filter does not hide them.
        draw: function (nodes, all, shown) {
            if (shown.length === 0) {
                this.setHtml('');
                return;
            }
            const named = new Set([...nodes, ...all.flatMap(({ node, from }) => [node, from])].filter(Boolean));
            const lanes = [...[...named].sort(format.compare), clusterLane];
            const scale = scaleOf(shown);
            this.markers = markersOf(shown, scale);

            const renderLane = (lane) => {
                const markers = this.markers.filter((marker) => marker.lane === lane);
                return html`<div class="hago-lane" data-node="${lane}">
                    <div class="hago-lane-name">${lane || 'Cluster'}</div>
                    <div class="hago-track">
                        ${absences(lane, all).map((period) => renderAbsence(period, scale))}
                        ${markers.map((marker) => [renderMoves(marker, lanes, scale), renderMarker(marker, scale)])}
                    </div>
                </div>`;
            };
            const footer = [renderAxis(scale), renderLegend(this.markers)];
            this.setHtml(encode(html`<div class="hago-lanes">${lanes.map(renderLane)}</div>${footer}`));
        },
    });

    Object.assign(PVEHAGo, { eventIcon, isRoutine });
}
