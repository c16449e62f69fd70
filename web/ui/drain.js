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

    const returnNode = (node, onDone) =>
        taskDialog(onDone, {
            heading: `Return ${node}`,
            submitText: 'Return',
            help: 'tasks/reboot.md#work-on-one-node',
            fields: [paragraph(`The guests that have left ${node} will move back. This restarts containers.`)],
            submit: () => request('DELETE', drainPath(node)),
        });

    // The node that drives a reboot has its turn last.
    const ownNodeLast = (nodes) => nodes.toSorted((a, b) => (a === Proxmox.NodeName) - (b === Proxmox.NodeName));

    const rebootCluster = (onlineNodes, onDone) =>
        taskDialog(onDone, {
            xtype: 'hagoPlan',
            heading: 'Reboot the cluster',
            submitText: 'Reboot',
            help: 'tasks/reboot.md#reboot-all-nodes',
            firstFields: [
                paragraph(
                    'Each node in turn is drained and rebooted, and gets its guests back. ' +
                        `${Proxmox.NodeName} comes last, and this page has no connection while it boots.`,
                ),
                { ...fields.someOf('nodes', 'Nodes', allNodes()), value: ownNodeLast(onlineNodes), allowBlank: false },
            ],
            planCalls() {
                return ownNodeLast(this.valueOfField('nodes')).map((node) => [node, rebootPath, { nodes: node }]);
            },
            submit() {
                return request('POST', rebootPath, this.parameters());
            },
        });

    const isReboot = (run) => run.kind === 'reboot';

    const cancelRun = (run, onDone) => {
        if (!isReboot(run)) {
            return returnNode(run.node, onDone);
        }
        return taskDialog(onDone, {
            heading: 'Cancel the reboot of the cluster',
            submitText: 'Cancel the reboot',
            cancelText: 'Close',
            help: 'tasks/reboot.md#if-it-halts',
            fields: [
                paragraph(
                    `Migrations or a reboot that have begun will finish. ${run.node} then gets its guests back, ` +
                        'and no other node is rebooted.',
                ),
            ],
            submit: () => request('DELETE', rebootPath),
        });
    };

    const resumeRun = (run, onDone) => {
        if (run.canceling) {
            return cancelRun(run, onDone);
        }
        return taskDialog(onDone, {
            heading: isReboot(run) ? 'Resume the reboot of the cluster' : `Resume the drain of ${run.node}`,
            submitText: 'Resume',
            help: 'tasks/reboot.md#if-it-halts',
            defaultFocus: '#cancel',
            fields: [paragraph('The run keeps its options. You can add to them.'), ...PVEHAGo.runFields()],
            submit() {
                const params = this.parameters();
                return isReboot(run)
                    ? request('PUT', rebootPath, params)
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
        const actions = [
            isHalted && ['Resume', resumeRun, isReboot(run) && !run.canceling ? rebootPrivileges : drainPrivileges],
            !run.canceling && [isReboot(run) ? 'Cancel' : 'Return', cancelRun, drainPrivileges],
            (isHalted || (run.state === 'drained' && !isNodeUp)) && ['Forget', forgetRun, drainPrivileges],
        ];
        return actions
            .filter((action) => action && permits(action[2]))
            .map(([label, open]) => ({ label, handler: () => open(run, onDone) }));
    };

    const runLevels = { running: 'busy', drained: 'note', halted: 'critical' };

    // Returns the notice about the run in a status, if there is one.
    const runNotice = ({ drain: run, nodes }, onDone) => {
        if (!run) {
            return undefined;
        }
        const isNodeUp = nodes.some((report) => report.node === run.node && PVEHAGo.isUp(report));
        return {
            level: runLevels[run.state] ?? 'note',
            title: format.prose(run.text),
            text: run.state === 'halted' && 'Remove the cause, and then resume it.',
            actions: runActions(run, isNodeUp, onDone),
        };
    };

    Object.assign(PVEHAGo, { drainPrivileges, rebootPrivileges, drainNode, returnNode, rebootCluster, runNotice });
}
