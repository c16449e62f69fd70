// The answer with which the Health panel begins: whether the HA guests are protected, and the next thing to do.
{
    const { encode, format, properties, remedy } = PVEHAGo;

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

    const factsOf = ({ losses, unrecoverable, down, unchecked, outside_ha: outside }) => {
        const lossesThat = (wanted) => losses.filter(({ result }) => result === wanted);
        return properties([
            ['Down now', guestList(down)],
            ['Would survive losing', nodeList(lossesThat('survived'), speedOf)],
            ['Would not survive losing', nodeList(lossesThat('not-survived'), reasonOf)],
            ['No prediction for', nodeList(lossesThat('unknown'), reasonOf)],
            ['Cannot be recovered', guestList(sidsOf(unrecoverable))],
            ['Recovery not checked', guestList(unchecked)],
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

    // The verdict has already described the finding that is its cause.
    const nextStepNotice = ({ next, cause }, onDone) => {
        if (!next) {
            return undefined;
        }
        const { text, actions } = remedy(next, onDone, 'hago-health');
        const problem = next.check === cause ? '' : `${format.prose(next.text)} `;
        return { level: 'note', title: 'Next step:', text: problem + text, actions };
    };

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
