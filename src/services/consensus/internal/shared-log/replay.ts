/**
 * Executes a part of a shared log apart from the replica, so that no caller sees the result.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as NodeIds from "../../../../core/NodeId.js"
import { Execution } from "../../../../protocols/replication/Execution.js"
import * as SharedLog from "../../../../protocols/shared-log/SharedLog.js"
import { Outcomes } from "../replica/outcomes/Outcomes.js"
import { executorOf } from "../replica/upgrade/executor.js"
import type { SchemaReader } from "../replica/upgrade/schemaReader.js"
import type { Entries } from "./entries.js"
import { Lookahead } from "./Lookahead.js"
import { forEachPage } from "./pages.js"
import type { Log } from "./types.js"

/**
 * Returns the image of the state at a position, or `undefined` if the snapshot of the log covers that position. `isDecided` is false
 * if the nodes have not yet agreed on the outcome of a batch in it.
 */
export const imageAt = <S, C, R>(log: Log, entries: Entries<S, C, R>, written: SchemaReader<S, C, R>, last: number) =>
  Effect.gen(function*() {
    const found = Option.getOrUndefined(yield* log.snapshot.load)
    if (found !== undefined && found.position >= last) return undefined
    const apart = new Outcomes(written.outcomes.port)
    const [machine, lookahead] = [executorOf(written, { apart }), new Lookahead(log, entries, written, apart)]
    lookahead.onLoad(found?.position ?? 0)
    const base = found && (yield* entries.load(found))
    const { sessions, state } = base === undefined
      ? { state: machine.initial, sessions: [] }
      : machine.decode(base.layout === undefined ? base.data : written.renewed(base.data, base.layout, base.index))
    // only the limits of sessions matter, which must be those of the replica
    const config = SharedLog.config({ machine, log: NodeIds.make("log") })
    const execution = new Execution(config, state, sessions, { emit: () => {} })
    yield* forEachPage(lookahead, base?.index ?? 0, last, (page) =>
      Effect.map(entries.decodeAll(page), (decoded) => {
        for (const { operation, position } of decoded) execution.run(position, operation)
      }))
    return {
      data: machine.encode({ state: execution.state, sessions: execution.sessions }),
      isDecided: !apart.hasGuessed
    }
  })
