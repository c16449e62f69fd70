// The answer with which the Health panel begins: whether the HA guests are protected, and the next thing to do.
{
    const { badge, encode, format, lines, properties, remedy } = PVEHAGo;

    const levels = {
        protected: 'good',
        partial: 'warning',
        unprotected: 'critical',
        unknown: 'warning',
        unused: 'note',
    };

    const maxNamedNodes = 5;

    const guestList = (sids) => format.some(sids.map(format.guest), 3);

    const sidsOf = (guests) => guests.map(({ sid }) => sid);

    const oneOf = (nodes) => (nodes.length > maxNamedNodes ? `one of ${format.some(nodes)}` : format.either(nodes));

    // Nodes with the same remark are named together, so that a large cluster needs few lines.
    const nodeList = (losses, remarkOf) => {
        const describe = (remark) => {
            const nodes = losses.filter((loss) => remarkOf(loss) === remark).map(({ node }) => node);
            return oneOf(nodes) + (remark ? ` (${remark})` : '');
        };
        return [...new Set(losses.map(remarkOf))].map(describe).join('; ');
    };

    const speedOf = ({ seconds }) => (seconds ? `recovery in ${seconds} s` : 'nothing to recover');

    const reasonOf = ({ reason }) => reason && format.withNames(reason);

    const maxNamedGaps = 3;

    const gapLine = ({ text, accepted }) =>
        accepted ? badge('off', `Accepted: ${format.withNames(text)}`) : badge('unknown', format.prose(text));

    // Returns the markup for entries of `not_examined`. Those that are accepted come last.
    const gapLines = (gaps) => {
        const sorted = gaps.toSorted((a, b) => Boolean(a.accepted) - Boolean(b.accepted));
        const named = sorted.length > maxNamedGaps + 1 ? sorted.slice(0, maxNamedGaps) : sorted;
        const others = sorted.length - named.length;
        return lines([
            ...named.map(gapLine),
            others > 0 && `and ${others} more, which the findings in HA > Health list`,
        ]);
    };

    // A release before 0.22 reports neither `not_examined` nor `away`.
    const factsOf = ({
        reason,
        losses,
        unrecoverable,
        down,
        not_examined: gaps = [],
        away = [],
        outside_ha: outside,
    }) => {
        const lossesThat = (wanted) => losses.filter(({ result }) => result === wanted);
        return properties([
            ['Down now', guestList(down)],
            ['Not examined', gapLines(gaps.filter(({ text }) => text !== reason))],
            ['Would survive losing', nodeList(lossesThat('survived'), speedOf)],
            ['Would not survive losing', nodeList(lossesThat('not-survived'), reasonOf)],
            ['No prediction for', nodeList(lossesThat('unknown'), reasonOf)],
            ['Cannot be recovered', guestList(sidsOf(unrecoverable))],
            ['Offline or in maintenance', format.some(away)],
            ['Outside HA', guestList(sidsOf(outside))],
        ]);
    };

    // What an administrator has chosen is no alarm.
    const levelOf = ({ state, cause, accepted }) => {
        if (accepted) {
            return 'note';
        }
        return cause === 'disarmed' ? 'warning' : (levels[state] ?? 'warning');
    };

    const verdictNotice = ({ title, reason, ...verdict }) => ({
        level: levelOf(verdict),
        title: format.sentence(title),
        text: format.prose(reason),
    });

    // The verdict or the facts have already described the finding that is its cause.
    const nextStepNotice = ({ next, cause }, onDone) => {
        if (!next) {
            return undefined;
        }
        const { text, actions } = remedy(next, onDone, 'hago-health');
        const problem = next.check === cause ? '' : `${format.prose(next.text)} `;
        return { level: 'note', title: 'Next step:', text: problem + text, actions };
    };

    // Returns the answer in one line, for the tab of a node.
    const verdictLine = (protection) =>
        badge(levelOf(protection), format.prose(`${protection.title}: ${protection.reason}`));

    Object.assign(PVEHAGo, { gapLines, verdictLine });

    Ext.define('PVEHAGo.Protection', {
        extend: 'Ext.container.Container',
        xtype: 'hagoProtection',

        // Called after a button has made its change.
        onDone: undefined,

        initComponent: function () {
            this.verdict = Ext.widget('hagoNotices');
            this.facts = Ext.widget('component', { cls: 'hago-facts' });
            this.nextStep = Ext.widget('hagoNotices');
            this.currentEvents = Ext.widget('hagoNotices');
            this.items = [this.verdict, this.facts, this.nextStep, this.currentEvents];
            this.callParent();
            this.showParts({ level: 'busy', text: 'Loading...' });
        },

        showParts: function (verdict, facts, nextStep) {
            this.verdict.setNotices('verdict', [verdict]);
            this.facts.setHtml(encode(facts));
            this.nextStep.setNotices('step', [nextStep]);
        },

        // The notices of a failover or a shutdown say what to do, as in the banner, so they replace the next step.
        showEvents: function (notices) {
            this.currentEvents.setNotices('events', notices);
            this.nextStep.setHidden(notices.some(Boolean));
        },

        // A release before 0.21 gives no such answer.
        showReport: function ({ protection }) {
            if (protection) {
                this.showParts(verdictNotice(protection), factsOf(protection), nextStepNotice(protection, this.onDone));
            } else {
                this.showUnavailable();
            }
        },

        // Unlike the rows of a grid, an earlier answer does not stay.
        showUnavailable: function () {
            this.showParts({ level: 'warning', title: 'Protection unknown.', text: 'It could not be checked.' });
        },
    });
}
