// Follows the task that tests a fence device, and turns its log into notices.
{
    const { format } = PVEHAGo;

    const pollMilliseconds = 500;

    const readTask = (upid, part, params) =>
        new Promise((resolve, reject) => {
            Proxmox.Utils.API2Request({
                method: 'GET',
                url: `/nodes/${upid.split(':')[1]}/tasks/${encodeURIComponent(upid)}/${part}`,
                params,
                success: (response) => resolve(response.result.data),
                failure: () => reject(new Error('Cannot read the result of the test. See its task log.')),
            });
        });

    // A line of "ha-manager fence device test", and the answers that are failures.
    const resultLine = /^[\w:-]+ ([\w-]+): (on|off.*|(?:FAILED|WRONG|UNUSABLE): .*)$/;
    const failure = /^[A-Z]+: /;

    // Nodes with the same answer share a notice, so that a large cluster fits into a dialog.
    const noticesOf = (log, exitStatus) => {
        const nodesByAnswer = new Map();
        for (const [, node, answer] of log.map(({ t }) => resultLine.exec(t)).filter(Boolean)) {
            nodesByAnswer.set(answer, [...(nodesByAnswer.get(answer) ?? []), node]);
        }
        const notices = [...nodesByAnswer].map(([answer, nodes]) => ({
            level: failure.test(answer) ? 'critical' : 'good',
            title: `${format.some(nodes)}:`,
            text: format.sentence(failure.test(answer) ? answer.replace(failure, '') : `The power is ${answer}`),
        }));
        const advice = { level: 'critical', text: format.sentence(format.capitalized(exitStatus)) };
        return exitStatus === 'OK' ? notices : [...notices, advice];
    };

    // Shows the test that `start` begins in a dialog. `start` returns a promise for the UPID.
    PVEHAGo.showFenceTest = async (dialog, start) => {
        dialog.notices.setNotices('test', []);
        dialog.showBusy('Asking the device for the power state. Nothing is switched.');
        try {
            const upid = await start();
            let task = await readTask(upid, 'status');
            while (task.status === 'running' && !dialog.destroyed) {
                await new Promise((resolve) => setTimeout(resolve, pollMilliseconds));
                task = await readTask(upid, 'status');
            }
            const log = await readTask(upid, 'log', { limit: 1000 });
            if (!dialog.destroyed) {
                dialog.notices.setNotices('call', []);
                dialog.notices.setNotices('test', noticesOf(log, task.exitstatus));
            }
        } catch (error) {
            if (!dialog.destroyed) {
                dialog.showError(error);
            }
        }
    };
}
