// The dialogs that begin, continue and end a drain or a reboot of the cluster, and the notice about such a run.
//
// Each dialog starts a Proxmox task, opens its log, and calls `onDone`.
{
    const { allNodes, caution, fields, format, paragraph, permits, request, taskDialog } = PVEHAGo;

    const drainPrivileges = ['Sys.Console', 'VM.Migrate', 'VM.PowerMgmt'];
    const rebootPrivileges = [...drainPrivileges, 'Sys.PowerMgmt'];

    const rebootPath = 'cluster/reboot';
    const drainPath = (node) => `drain/${encodeURIComponent(node)}`;

    const drainNode = (node, onDone) =>
        taskDialog(onDone, {
            xtype: 'hagoPlan',
            heading: `Drain ${node}`,
            submitText: 'Drain',
            help: 'tasks/reboot.md#work-on-one-node',
            planCalls: () => [[node, drainPath(node)]],
            submit() {
                return request('POST', drainPath(node), this.parameters());
            },
        });

    // A run takes new options only while it is not running.
    const returnOptions = (run) => (run.state === 'running' ? [] : PVEHAGo.returnFields(run.acceptable));

    const haltReasons = ({ state, paused, reasons }) =>
        state === 'halted' && !paused ? reasons.map((reason) => caution(format.prose(reason))) : [];

    const returnNode = (run, onDone) =>
        taskDialog(onDone, {
            heading: `Return ${run.node}`,
            submitText: 'Return',
            help: 'tasks/reboot.md#work-on-one-node',
            fields: [
                ...haltReasons(run),
                paragraph(`The guests that have left ${run.node} will move back. This restarts containers.`),
                ...returnOptions(run),
            ],
            submit() {
                return request('DELETE', drainPath(run.node), this.parameters());
            },
        });

    // The node that drives a reboot has its turn last.
    const ownNodeLast = (nodes) => nodes.toSorted((a, b) => (a === Proxmox.NodeName) - (b === Proxmox.NodeName));

    const stepField = () => fields.checkbox('step', 'Step by step', 'Halt after each node, until the run is resumed');

    const settleField = (seconds) => fields.number('settle', 'Watch first node for (s)', String(seconds), [0, 86400]);

    const upgradeField = () => ({
        ...fields.checkbox(
            'upgrade',
            'Updates',
            PVEHAGo.isRoot() ? 'Install them on each node while it is drained' : 'Only root@pam can install them',
        ),
        disabled: !PVEHAGo.isRoot(),
    });

    // `reason` says why the reboot is offered, if the user has not asked for it.
    const rebootCluster = (nodesToReboot, onDone, reason) => {
        const dialog = taskDialog(onDone, {
            xtype: 'hagoPlan',
            heading: 'Reboot the cluster',
            submitText: 'Reboot',
            help: 'tasks/reboot.md#reboot-all-nodes',
            firstFields: [
                ...(reason ? [paragraph(reason)] : []),
                paragraph('Each node in turn is drained and rebooted, and gets its guests back.'),
                {
                    ...paragraph(`${Proxmox.NodeName} comes last, and this page has no connection while it boots.`),
                    itemId: 'ownNode',
                },
                {
                    ...fields.someOf('nodes', 'Nodes', allNodes()),
                    value: ownNodeLast(nodesToReboot),
                    allowBlank: false,
                },
                upgradeField(),
                settleField(300),
                stepField(),
            ],
            planCalls() {
                return ownNodeLast(this.valueOfField('nodes')).map((node) => [node, rebootPath, { nodes: node }]);
            },
            submit() {
                return request('POST', rebootPath, this.parameters());
            },
        });
        const showOwnNode = (_field, nodes) => dialog.down('#ownNode').setVisible(nodes.includes(Proxmox.NodeName));
        dialog.fieldNamed('nodes').on('change', showOwnNode);
        showOwnNode(undefined, nodesToReboot);
    };

    const isReboot = (run) => run.kind === 'reboot';

    const cancelRun = (run, onDone) => {
        if (!isReboot(run)) {
            return returnNode(run, onDone);
        }
        return taskDialog(onDone, {
            heading: 'Cancel the reboot of the cluster',
            submitText: 'Cancel the reboot',
            cancelText: 'Close',
            help: 'tasks/reboot.md#if-it-halts',
            fields: [
                ...haltReasons(run),
                paragraph(
                    `Migrations, an upgrade or a reboot that have begun will finish. ${run.node} then gets its guests back, ` +
                        'and no other node is rebooted.',
                ),
                ...returnOptions(run),
            ],
            submit() {
                return request('DELETE', rebootPath, this.parameters());
            },
        });
    };

    const haltRun = (run, onDone) =>
        taskDialog(onDone, {
            heading: isReboot(run) ? 'Halt the reboot of the cluster' : `Halt the drain of ${run.node}`,
            submitText: 'Halt',
            cancelText: 'Close',
            help: 'tasks/reboot.md#if-it-halts',
            fields: [
                paragraph(
                    'Migrations, an upgrade or a reboot that have begun will finish, and HA may still move guests off a ' +
                        'node in maintenance. The run takes no further step until you resume it.',
                ),
            ],
            submit: () => request('POST', `${rebootPath}/halt`),
        });

    const resumeRun = (run, onDone) => {
        if (run.canceling) {
            return cancelRun(run, onDone);
        }
        return taskDialog(onDone, {
            heading: isReboot(run) ? 'Resume the reboot of the cluster' : `Resume the drain of ${run.node}`,
            submitText: 'Resume',
            help: 'tasks/reboot.md#if-it-halts',
            fields: [
                ...haltReasons(run),
                paragraph('The run keeps its options. You can add to them.'),
                ...(isReboot(run)
                    ? [settleField(run.settle ?? 0), { ...stepField(), checked: Boolean(run.step) }]
                    : []),
                ...PVEHAGo.runFields(run.acceptable),
            ],
            submit() {
                const params = this.parameters();
                return isReboot(run)
                    ? request('PUT', rebootPath, { step: 0, ...params })
                    : request('POST', drainPath(run.node), params);
            },
        });
    };

    const forgetRun = ({ node }, onDone) =>
        taskDialog(onDone, {
            heading: `End the run without ${node}`,
            submitText: 'Forget',
            help: 'tasks/reboot.md#if-it-halts',
            fields: [
                caution(`Do this only if ${node} will not come back. It stays in maintenance, and no guest returns.`),
                paragraph('The log of the task lists the steps that would return the node later.'),
            ],
            submit: () => request('DELETE', drainPath(node), { forget: 1 }),
        });

    const runActions = (run, isNodeUp, onDone) => {
        const isHalted = run.state === 'halted';
        const mayResume = !run.upgrade || run.canceling || PVEHAGo.isRoot();
        const resumePrivileges = isReboot(run) && !run.canceling ? rebootPrivileges : drainPrivileges;
        const actions = [
            run.state === 'running' && ['Halt', haltRun, drainPrivileges],
            isHalted && mayResume && ['Resume', resumeRun, resumePrivileges],
            !run.canceling && [isReboot(run) ? 'Cancel' : 'Return', cancelRun, drainPrivileges],
            (isHalted || (run.state === 'drained' && !isNodeUp)) && ['Forget', forgetRun, drainPrivileges],
        ];
        return actions
            .filter((action) => action && permits(action[2]))
            .map(([label, open]) => ({ label, handler: () => open(run, onDone) }));
    };

    const runLevels = { running: 'busy', drained: 'note', halted: 'critical' };

    const adviceOf = ({ paused, upgrade, canceling }) => {
        const advice = paused ? 'Resume it when you are ready.' : 'Remove the cause, and then resume the run.';
        return upgrade && !canceling && !PVEHAGo.isRoot()
            ? `${advice} Only root@pam can, as it installs updates.`
            : advice;
    };

    const titleOf = (run) => {
        if (run.state === 'drained') {
            return `${run.node} is drained.`;
        }
        const state = run.state === 'running' && run.canceling ? 'ending' : run.state;
        if (!isReboot(run)) {
            return `The drain of ${run.node} is ${state}.`;
        }
        const turn = run.nodes_done.length + 1;
        return `The reboot of the cluster is ${state}, at ${run.node} (${turn} of ${turn + run.nodes_left.length}).`;
    };

    const detailsOf = ({ state, node, reasons, ignored, flagged_osds: flagged }) => {
        const leftovers = [
            ignored && `HA ignores ${format.some(ignored)} until the run continues`,
            flagged && `the OSDs of ${node} keep the flag noout`,
        ];
        const clauses = state === 'halted' ? [...reasons, ...leftovers] : reasons;
        return clauses.filter(Boolean).map(format.prose).join(' ');
    };

    // Returns the notice about the run in a status, if there is one.
    const runNotice = ({ drain: run, nodes }, onDone) => {
        if (!run) {
            return undefined;
        }
        const isNodeUp = nodes.some((report) => report.node === run.node && PVEHAGo.isUp(report));
        return {
            level: run.paused ? 'warning' : (runLevels[run.state] ?? 'note'),
            title: titleOf(run),
            text: [detailsOf(run), run.state === 'halted' && ` ${adviceOf(run)}`],
            actions: runActions(run, isNodeUp, onDone),
        };
    };

    Object.assign(PVEHAGo, { drainPrivileges, rebootPrivileges, drainNode, returnNode, rebootCluster, runNotice });
}
