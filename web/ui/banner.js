// The banner on Proxmox's HA status page. That page shows a waiting guest as "started", so the banner names every
// guest that waits, with the reason and the remedy.
{
    const { Source, confirmNodeIsOff, format, mayChange, quorumNotice } = PVEHAGo;

    // These reasons are part of every start and move, and are shown only if they last.
    const routineReasons = ['task', 'worker', 'target'];
    const routineSeconds = 30;

    // With these reasons, `what` lists the nodes that the administrator has to bring back or confirm as off.
    const absentNodeReasons = ['proof', 'node', 'stale-files'];

    const confirmActions = (nodes, onDone) => {
        if (!mayChange()) {
            return [];
        }
        return nodes.map((node) => ({
            label: `Confirm ${node} is off`,
            handler: () => confirmNodeIsOff(node, onDone),
        }));
    };

    // Returns the notice for guests that share one delay.
    const delayNotice = (sids, delay, onConfirmed) => {
        const needsAdministrator = delay.ends === 'administrator';
        const absent = needsAdministrator && absentNodeReasons.includes(delay.reason) ? delay.what.split(',') : [];
        const verb = sids.length === 1 ? 'waits' : 'wait';
        const since = delay.since ? ` Waiting since ${format.time(delay.since)}.` : '';
        const deadline = delay.deadline ? ` Expected to end by ${format.time(delay.deadline)}.` : '';
        return {
            level: needsAdministrator ? 'critical' : 'warning',
            title: `${format.some(sids.map(format.guest))} ${delay.text.replace(/^it waits/, verb)}.`,
            text: format.sentence(delay.remedy) + since + deadline,
            actions: confirmActions(absent, onConfirmed),
        };
    };

    const delayNotices = (status, onConfirmed) => {
        const isRoutine = ({ reason, since = status.time }) =>
            routineReasons.includes(reason) && status.time - since < routineSeconds;
        const groups = new Map();
        for (const { sid, delay } of status.services) {
            if (!delay || isRoutine(delay) || delay.reason === 'quorum') {
                continue;
            }
            const key = `${delay.text}\n${delay.remedy}`;
            if (!groups.has(key)) {
                groups.set(key, { delay, sids: [] });
            }
            groups.get(key).sids.push(sid);
        }
        return [...groups.values()].map(({ sids, delay }) => delayNotice(sids, delay, onConfirmed));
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
    });

    // Warnings and accepted faults are left to the Health panel.
    const faultNotices = ({ faults = [] }) =>
        faults
            .filter(({ critical }) => critical)
            .map(({ sids, node, text }) => ({
                level: 'critical',
                title: `${format.some(sids.map(format.guest))} cannot work on ${node}:`,
                text: `${text}. See HA > Health for what to do.`,
            }));

    const damagedFileNotice = ({ file, line, cause }) => ({
        level: 'critical',
        title: `${file} is damaged in line ${line}:`,
        text: `${cause}. See HA > Health for what to do.`,
    });

    const isolationNotice = ({ node, isolation }) =>
        isolation && {
            level: 'critical',
            title: `${node} was isolated, and stopped its HA guests at ${format.time(isolation.since)}.`,
            text: 'Restore its connection to the cluster.',
        };

    Ext.define('PVEHAGo.Banner', {
        extend: 'PVEHAGo.Notices',
        xtype: 'hagoBanner',

        dock: 'top',

        initComponent: function () {
            this.callParent();
            this.source = new Source(this, {
                path: 'status',
                interval: 5,
                onData: (status) => this.showStatus(status),
                // An empty banner would suggest that no guest waits.
                onError: (error) =>
                    this.setNotices('error', [
                        { level: 'warning', title: 'Cannot check for waiting guests:', text: error.message },
                    ]),
            });
            this.source.reload();
        },

        showStatus: function (status) {
            const reload = () => this.source?.reload();
            this.setNotices('error', []);
            this.setNotices('status', [
                quorumNotice(status),
                isolationNotice(status),
                ...(status.misplaced ?? []).map(misplacedNotice),
                ...(status.damaged_files ?? []).map(damagedFileNotice),
                ...faultNotices(status),
                staleReplicaNotice(status, reload),
                ...delayNotices(status, reload),
            ]);
        },
    });

    PVEHAGo.delayNotice = delayNotice;
}
