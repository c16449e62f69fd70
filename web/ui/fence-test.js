// Follows the task that tests a fence device, and turns its log into notices.
{
    const { format, secondary } = PVEHAGo;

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

    // The lines of "ha-manager fence device test", and the answers that are failures.
    const resultLine =
        /^[\w:-]+ (?<node>[\w-]+)(?: from (?<from>[\w-]+))?: (?<text>on|off.*|(?:FAILED|WRONG|UNUSABLE): .*)$/;
    const skippedLine = /^not checked from (?<from>[\w-]+): (?<text>.*)$/;
    const failure = /^[A-Z]+: /;

    const nodeList = (names) => format.some([...new Set(names)].sort(format.compare));

    // Lines with the same text share a notice, so that a large cluster fits into a dialog.
    const groupsOf = (log, pattern) => {
        const found = log.map(({ t }) => pattern.exec(t)?.groups).filter(Boolean);
        return [...new Set(found.map(({ text }) => text))].map((text) => {
            const same = found.filter((line) => line.text === text);
            const askers = nodeList(same.map(({ from }) => from ?? Proxmox.NodeName));
            return { text, askers, nodes: nodeList(same.map(({ node }) => node)) };
        });
    };

    const answerNotice = ({ text, nodes, askers }) => {
        const hasFailed = failure.test(text);
        const answer = format.sentence(hasFailed ? text.replace(failure, '') : `The power is ${text}`);
        return {
            level: hasFailed ? 'critical' : 'good',
            title: `${nodes}:`,
            text: [answer, secondary(` Asked from ${askers}.`)],
        };
    };

    const skippedNotice = ({ text, askers }) => ({
        level: 'warning',
        title: `Not checked from ${askers}.`,
        text: format.prose(text),
    });

    const noticesOf = (log, exitStatus) => {
        const notices = [
            ...groupsOf(log, resultLine).map(answerNotice),
            ...groupsOf(log, skippedLine).map(skippedNotice),
        ];
        const advice = { level: 'critical', text: format.sentence(format.capitalized(exitStatus)) };
        return exitStatus === 'OK' ? notices : [...notices, advice];
    };

    // Shows the test that `start` begins in a dialog. `start` returns a promise for the UPID.
    PVEHAGo.showFenceTest = async (dialog, start) => {
        dialog.notices.setNotices('test', []);
        dialog.showBusy('Each node asks the device for the power state. Nothing is switched.');
        try {
            const upid = await start();
            let task = await readTask(upid, 'status');
            while (task.status === 'running' && !dialog.destroyed) {
                await new Promise((resolve) => setTimeout(resolve, pollMilliseconds));
                task = await readTask(upid, 'status');
            }
            const log = await readTask(upid, 'log', { limit: 10000 });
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
