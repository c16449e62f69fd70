// The banner on Proxmox's HA status page. That page shows a waiting guest as "started", so the banner names every
// lost node and every guest that waits, with the reason and the remedy.
{
    const { Source, confirmNodeIsOff, format, html, lines, mayChange, panelAction, quorumNotice, remedy, secondary } =
        PVEHAGo;

    // These reasons are part of every start and move, and are shown only if they last.
    const routineReasons = ['task', 'worker', 'target'];
    const routineSeconds = 30;

    // These reasons have a notice of their own.
    const sharedReasons = ['quorum', 'cluster-off'];

    const guestList = (sids) => format.some(sids.map(format.guest));

    const outcomeSentence = ({ sids, text, at, latest, latest_if: latestIf }) => {
        const expected = at ? ` at about ${format.clock(at)}` : '';
        const slower = latest ? `, or at about ${format.clock(latest)} ${latestIf}` : '';
        const clause = sids.length > 0 ? `${guestList(sids)} ${text}` : format.capitalized(text);
        return format.sentence(clause + expected + slower);
    };

    // Returns how far a failover is. `now` is by the clock of the node, like the times of the loss.
    const progressOf = ({ last_seen: lastSeen, outcomes, progress }, now) => {
        const end = outcomes.find(({ result, at }) => result === 'automatic' && at)?.at;
        const bar =
            end > lastSeen &&
            now &&
            html`<progress class="hago-progress" max="${end - lastSeen}" value="${now - lastSeen}"></progress> `;
        return progress && [bar, secondary(format.prose(progress))];
    };

    // Returns the notice for a lost node. `context` has `now`, and `onDone` and `here` for its remedies.
    const lossNotice = (loss, { now, onDone, here }) => {
        const remedies = loss.outcomes.map((outcome) => remedy(outcome, onDone, here));
        const [first, ...others] = loss.outcomes.map((outcome, i) => `${outcomeSentence(outcome)} ${remedies[i].text}`);
        const actions = new Map(remedies.flatMap((one) => one.actions).map((action) => [action.label, action]));
        const isOverdue = loss.outcomes.some(({ result }) => result === 'overdue');
        return {
            level: loss.needs_administrator || isOverdue ? 'critical' : 'warning',
            title: format.sentence(loss.text),
            text: [first, lines([...others, progressOf(loss, now)])],
            actions: [...actions.values()],
        };
    };

    // Returns the notice for guests that share one delay.
    const delayNotice = (sids, delay, { onDone, here }) => {
        const verb = sids.length === 1 ? 'waits' : 'wait';
        const since = delay.since ? ` Waiting since ${format.time(delay.since)}.` : '';
        const deadline = delay.deadline ? ` Expected to end by ${format.time(delay.deadline)}.` : '';
        const { text, actions } = remedy(delay, onDone, here);
        return {
            level: delay.ends === 'administrator' ? 'critical' : 'warning',
            title: `${guestList(sids)} ${format.withNames(delay.text).replace(/^it waits/, verb)}.`,
            text: text + since + deadline,
            actions,
        };
    };

    // The notice of a lost node covers its guests, unless their outcome is unknown.
    const delayNotices = (status, context) => {
        const outcomes = (status.lost ?? []).flatMap((loss) => loss.outcomes);
        const covered = new Set(outcomes.filter(({ result }) => result !== 'unknown').flatMap(({ sids }) => sids));
        const isRoutine = ({ reason, since = status.time }) =>
            routineReasons.includes(reason) && status.time - since < routineSeconds;
        const groups = new Map();
        for (const { sid, delay } of status.services) {
            if (!delay || isRoutine(delay) || sharedReasons.includes(delay.reason) || covered.has(sid)) {
                continue;
            }
            const key = `${delay.text}\n${delay.remedy}`;
            if (!groups.has(key)) {
                groups.set(key, { delay, sids: [] });
            }
            groups.get(key).sids.push(sid);
        }
        return [...groups.values()].map(({ sids, delay }) => delayNotice(sids, delay, context));
    };

    // A node may stay drained for days, which needs no banner.
    const runNotice = (status, onDone) => {
        const notice = status.drain?.state !== 'drained' && PVEHAGo.runNotice(status, onDone);
        return notice && { ...notice, actions: [...notice.actions, panelAction('hago-maintenance')] };
    };

    const confirmActions = (nodes, onDone) => {
        if (!mayChange()) {
            return [];
        }
        return nodes.map((node) => ({
            label: `Confirm ${node} is off`,
            handler: () => confirmNodeIsOff(node, onDone),
        }));
    };

    // Nodes can wait for absent ones before any guest has that as its reason.
    const staleReplicaNotice = ({ wait, services }, onConfirmed) => {
        if (!wait || services.some(({ delay }) => delay?.reason === 'stale-files')) {
            return undefined;
        }
        const awaited = format.some(wait.awaited);
        return {
            level: wait.timed ? 'warning' : 'critical',
            title: `No guest starts on ${format.some(wait.nodes)}, because ${awaited} may have newer cluster files.`,
            text: wait.timed ? 'The wait ends by itself.' : `Bring ${awaited} back, or cut the power and confirm that.`,
            actions: confirmActions(wait.timed ? [] : wait.awaited, onConfirmed),
        };
    };

    const misplacedNotice = ({ sid, nodes, twice }) => ({
        level: 'critical',
        title: `${format.guest(sid)} runs ${twice ? 'twice' : 'without its configuration'}, on ${nodes.join(' and ')}.`,
        text: 'See HA > Health for what to do.',
        actions: [panelAction('hago-health')],
    });

    // Warnings and accepted faults are left to the Health panel.
    const faultNotices = ({ faults = [] }) =>
        faults
            .filter(({ critical }) => critical)
            .map(({ sids, node, text }) => ({
                level: 'critical',
                title: `${guestList(sids)} cannot work on ${node}:`,
                text: `${text}. See HA > Health for what to do.`,
                actions: [panelAction('hago-health')],
            }));

    const damagedFileNotice = ({ file, line, cause }) => ({
        level: 'critical',
        title: `${file} is damaged in line ${line}:`,
        text: `${cause}. See HA > Health for what to do.`,
        actions: [panelAction('hago-health')],
    });

    const isolationNotice = ({ node, isolation }) =>
        isolation && {
            level: 'critical',
            title: `${node} was isolated, and stopped its HA guests at ${format.time(isolation.since)}.`,
            text: 'Restore its connection to the cluster.',
        };

    const otherNotices = (status, context) => [
        isolationNotice(status),
        ...(status.misplaced ?? []).map(misplacedNotice),
        ...(status.damaged_files ?? []).map(damagedFileNotice),
        ...faultNotices(status),
        ...PVEHAGo.suspensionNotices(status, context),
        staleReplicaNotice(status, context.onDone),
        ...delayNotices(status, context),
    ];

    Ext.define('PVEHAGo.Banner', {
        extend: 'PVEHAGo.Notices',
        xtype: 'hagoBanner',

        dock: 'top',

        // For a page that is not about HA: only failovers, the state of the whole cluster, and what needs an administrator.
        urgentOnly: false,

        initComponent: function () {
            this.callParent();
            this.source = new Source(this, {
                path: 'status',
                interval: 5,
                onData: (status) => this.showStatus(status),
                onError: (error) => this.showError(error),
            });
            this.source.reload();
        },

        // An empty banner would suggest that no guest waits.
        showError: function (error) {
            const notice = { level: 'warning', title: 'Cannot check for waiting guests:', text: error.message };
            this.setNotices('error', [(this.isHAInUse || !this.urgentOnly) && notice]);
        },

        showStatus: function (status) {
            const here = this.urgentOnly ? undefined : 'ha';
            const context = { now: status.time, onDone: () => this.source?.reload(), here };
            this.isHAInUse = status.services.length > 0;
            const isShown = (notice) => !this.urgentOnly || (this.isHAInUse && notice?.level === 'critical');
            this.setNotices('error', []);
            this.setNotices('status', [
                ...[quorumNotice(status)].filter(isShown),
                ...(status.lost ?? []).map((loss) => lossNotice(loss, context)),
                runNotice(status, context.onDone),
                PVEHAGo.shutdownNotice(status, context.onDone),
                PVEHAGo.disarmNotice(status, context),
                PVEHAGo.failoverNotice(status),
                ...otherNotices(status, context).filter(isShown),
            ]);
        },
    });

    Object.assign(PVEHAGo, { delayNotice, lossNotice });
}
