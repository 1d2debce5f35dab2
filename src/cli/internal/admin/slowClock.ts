/** The revisions of a restored key-value server continue at a number from the clock, which must be above the backup. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { perSecond, reachedAt, slowClock, usedIn } from "../../../cluster/internal/backup/tokens.js"
import { readIdentity } from "../../../services/key-value/internal/identityFile.js"
import { BadInput } from "../../Errors.js"

/** Fails if the clock has not passed the revision of a backup. */
export const refuseSlowClock = (revision: number): Effect.Effect<void, BadInput> =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => {
    // the server skips no margin
    const byClock = reachedAt(now, perSecond.keyRevision) - usedIn(0, perSecond.keyRevision)
    return byClock > revision ? Effect.void : Effect.fail(new BadInput({ message: slowClock("the backup") }))
  })

/** The same for a restored folder whose cluster has yet to take that number. The member reports a damaged folder. */
export const refuseSlowStart = (data: string): Effect.Effect<void, BadInput> =>
  Effect.flatMap(Effect.orElseSucceed(readIdentity(data), () => undefined), (identity) => {
    const backup = identity?.backup
    return backup === undefined || backup.skippedTo !== undefined ? Effect.void : refuseSlowClock(backup.revision)
  })
