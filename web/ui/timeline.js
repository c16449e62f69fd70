// A timeline with one lane for each node, and one for events of the whole cluster.
//
// Its events are the lines of `ha-manager history`, oldest first, with their time in milliseconds as `at`. Events that
// are too close to tell apart share one marker. A click on a marker fires `pick` with its events.
{
    const { encode, format, html } = PVEHAGo;

    const slots = 30;
    const ticks = 4;
    const maxTooltipLines = 8;
    const clusterLane = '';

    // The icon of each kind of event. A shared marker shows the kind that comes first here.
    const icons = new Map([
        ['lost', 'fa-times-circle critical'],
        ['confirmed', 'fa-user warning'],
        ['fenced', 'fa-bolt critical'],
        ['down', 'fa-power-off critical'],
        ['error', 'fa-exclamation-circle critical'],
        ['start-failed', 'fa-exclamation-triangle warning'],
        ['stop-failed', 'fa-exclamation-triangle warning'],
        ['move-failed', 'fa-exclamation-triangle warning'],
        ['refused', 'fa-ban warning'],
        ['waiting', 'fa-hourglass-half warning'],
        ['fencing', 'fa-bolt warning'],
        ['device', 'fa-plug warning'],
        ['restarted', 'fa-repeat warning'],
        ['moved', 'fa-paper-plane info-blue'],
        ['maintenance', 'fa-wrench info-blue'],
        ['shutdown', 'fa-power-off info-blue'],
        ['joined', 'fa-check-circle good'],
        ['started', 'fa-play good'],
        ['stopped', 'fa-stop hago-secondary'],
        ['moving', 'fa-paper-plane-o info-blue'],
        ['master', 'fa-star info-blue'],
        ['command', 'fa-user hago-secondary'],
        ['config', 'fa-cog hago-secondary'],
        ['gap', 'fa-question-circle hago-secondary'],
    ]);

    const eventIcon = (what) => html`<i class="fa fa-fw ${icons.get(what) ?? 'fa-circle-o hago-secondary'}"></i>`;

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

    const renderMarker = ({ index, events }, scale) => {
        const kinds = new Set(events.map((event) => event.what));
        const kind = [...icons.keys()].find((what) => kinds.has(what));
        const tooltip = events.slice(0, maxTooltipLines).map((event) => `${format.time(event.time)} ${event.text}`);
        if (events.length > maxTooltipLines) {
            tooltip.push(`and ${events.length - maxTooltipLines} more`);
        }
        const count = events.length > 1 && html`<sup>${events.length}</sup>`;
        return html`<button type="button" class="hago-marker" value="${index}" title="${tooltip.join('\n')}"
            style="left: ${scale.percent(events[0].at)}%">${eventIcon(kind)}${count}</button>`;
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
        return [...markers.values()];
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
            this.setHtml(encode(html`<div class="hago-lanes">${lanes.map(renderLane)}</div>${renderAxis(scale)}`));
        },
    });

    PVEHAGo.eventIcon = eventIcon;
}
