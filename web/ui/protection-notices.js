// The notices of the banner about a cluster whose guests run, but with less protection than usual.
{
    const { format, panelAction } = PVEHAGo;

    const disarmTitles = new Map([
        ['disarming', 'HA is being disarmed.'],
        ['disarmed', 'HA is disarmed.'],
    ]);

    // A shutdown of the cluster disarms HA too, and has a notice of its own.
    const disarmNotice = ({ fencing, cluster }, { here }) => {
        const title = disarmTitles.get(fencing?.state);
        if (!title || cluster) {
            return undefined;
        }
        return {
            level: 'warning',
            title,
            text: 'If a node fails, its guests are not recovered until HA is armed again.',
            actions: here === 'ha' ? [] : [panelAction('ha')],
        };
    };

    const fencedSentence = ({ node, time, online }) =>
        `${node} was fenced at ${format.time(time)}, and is ${online ? 'back' : 'still offline'}.`;

    // While its guests wait, a node has the notice of its loss instead.
    const failoverNotice = ({ failover, lost = [], cluster }) => {
        const fenced = (failover?.nodes ?? []).filter(({ node }) => !lost.some((loss) => loss.node === node));
        if (fenced.length === 0 || cluster) {
            return undefined;
        }
        const needed = failover.quorum_depends_on;
        const margin =
            needed.length > 0 ? [`If ${format.either(needed)} fails now, the cluster loses its quorum.`] : [];
        return {
            level: fenced.every(({ online }) => online) ? 'note' : 'warning',
            title: 'There was a failover.',
            text: [...fenced.map(fencedSentence), ...margin].join(' '),
            actions: [panelAction('hago-health'), panelAction('hago-history')],
        };
    };

    Object.assign(PVEHAGo, { disarmNotice, failoverNotice });
}
