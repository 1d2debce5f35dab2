/** Makes a dead letter of an activity that was interrupted after it has changed an actor. Effect compensates only a step that returns. */
import { removal } from "../../../actors/internal/partition/Epoch.js"
import { addDeadLetter } from "../../../actors/internal/step/deadLetters.js"
import { draftOf } from "../../../actors/internal/step/self.js"
import { subjectOf } from "../transitions.js"
import { quote } from "./data.js"
import { CutOff } from "./declaration.js"
import type { Step } from "./Step.js"

/** A retry removes the dead letters of only this many activities at once. */
const maxFollowed = 16

export const onCutOff = (step: Step, activity: string): void => {
  const { self, state: { cutOff = [], key } } = step
  if (cutOff.some((one) => one.activity === activity)) return
  const cause = `the activity ${quote(activity)} of ${subjectOf(self.id, key)} was interrupted, as by a timeout or a ` +
    "race, and may have changed an actor. It is not compensated. Undo the change by hand unless the workflow does, and " +
    "discard this dead letter. To let such a step finish and be compensated, make it uninterruptible"
  const letter = addDeadLetter(self, new CutOff({ activity, cause }), cause)
  step.set({ cutOff: [...cutOff, { activity, letter }].slice(-maxFollowed) })
}

/** A retry has the keys of the interrupted attempt, so its success accounts for those calls. */
export const onSuccess = (step: Step, activity: string): void => {
  const { self, state: { cutOff } } = step
  const found = cutOff?.find((one) => one.activity === activity)
  if (found === undefined) return
  draftOf(self).rows.push(removal("dead_letters", found.letter))
  step.set({ cutOff: cutOff!.filter((one) => one !== found) })
}
