/** The streams of a page, and their laws. Some are slow during the faults. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { EventsLost } from "../../../../src/durable/actors/DurableActor.js"
import type { Finding } from "../Finding.js"
import type { Failure } from "../Operator.js"
import type { Stage } from "../Setting.js"
import type { Boards, Log } from "./Boards.js"
import { Loud, Whole } from "./declarations.js"
import type { Page } from "./Page.js"

export interface Reader {
  readonly board: string
  readonly run: Effect.Effect<never>
  /** Yields how it differs from a board that has this state. */
  readonly differences: (log: Log) => Iterable<Finding>
}

/** A stream may end if it has lost events, if even its fresh token has expired, or if no gateway can read the actor. */
const follow = <A>(
  stage: Stage,
  open: () => Stream.Stream<A, Failure>,
  onValue: (value: A) => void,
  onLoss?: (error: EventsLost) => void
) => {
  const { allows, draws, isHealed, setting: { tempo }, violation } = stage
  const pause = draws.pick([0, 0, tempo, 4 * tempo])
  const read = (value: A) =>
    Effect.suspend(() => (onValue(value), pause === 0 || isHealed() ? Effect.void : Effect.sleep(pause)))
  const end = Effect.catch(Effect.as(Stream.runForEach(Stream.suspend(open), read), undefined), Effect.succeed)
  return Effect.forever(Effect.flatMap(end, (error) => {
    if (error instanceof EventsLost && onLoss) onLoss(error)
    else if (error?.reason !== "Unsupported" && !(error?.reason === "Unauthenticated" && allows("expiring tokens"))) {
      violation("a page's stream lasts", `${error}`)
    }
    return Effect.sleep(tempo)
  }))
}

export const watcher = (stage: Stage, boards: Boards, page: Page, board: string, isCleared: () => boolean): Reader => {
  const request = stage.draws.chance(0.6) ? new Loud() : new Whole()
  const name = `${request._tag} of board ${board} at ${page.name}`
  let last: Log | undefined
  const onView = (view: Log) => {
    if (last?.some((entry, i) => view[i] !== entry) && !isCleared()) {
      stage.violation("a view never goes back", `${name} is [${view}] after [${last}]`)
    }
    last = view
  }
  return {
    board,
    run: follow(stage, () => page.client.watch(page.release.exposed, board, request), onView),
    *differences(log) {
      const wanted = request._tag === "Loud" ? boards.loud(log) : log
      if (last?.join() !== wanted.join()) yield ["a view equals its actor", `${name} is [${last}], and not [${wanted}]`]
    }
  }
}

export const subscriber = (stage: Stage, boards: Boards, page: Page, board: string): Reader => {
  const { count, draws, setting: { keptEvents }, violation } = stage
  const [law, name] = ["a page's events have no gap or repeat", `board ${board} at ${page.name}`]
  const [seen, losses] = [new Map<number, number>(), new Array<{ readonly after: number; readonly first: number }>()]
  let after = draws.chance(0.7) ? 0 : undefined
  const moveTo = (number: number, first: number) => {
    if (after === undefined) losses.push({ after: 0, first })
    else if (number <= after) violation(law, `${name} has ${number} after ${after}`)
    after = number
  }
  const onLoss = (loss: EventsLost) => {
    count("a page gets EventsLost")
    if (loss.last - loss.first + 1 < keptEvents) violation("events are kept", loss.message)
    losses.push(loss)
    moveTo(loss.first - 1, loss.first)
  }
  return {
    board,
    run: follow(
      stage,
      () => page.client.events(page.release.exposed, board, { after, skipUnknown: page.release.isOld }),
      ({ event, number }) => {
        moveTo(number, number)
        seen.set(number, event.entry)
      },
      onLoss
    ),
    *differences(log) {
      if (after === undefined) return
      const wanted = log.flatMap((entry) => boards.entries[entry]!.events).filter(({ _tag, number }) =>
        !(_tag === "Pinned" && page.release.isOld) && !losses.some((loss) => loss.after < number && number < loss.first)
      )
      const missed = wanted.find(({ entry, number }) => seen.get(number) !== entry)
      if (missed !== undefined) yield [law, `${name} lacks event ${missed.number}, and is at ${after}`]
      if (seen.size > wanted.length) yield [law, `${name} has ${seen.size} events of ${wanted.length}`]
    }
  }
}

/** Asks for all events of a board that exposes none. `onlyLaterEvents` sees what the gateway answers. */
export const askForEvents = ({ setting: { tempo } }: Stage, page: Page, board: string): Effect.Effect<void> =>
  Effect.suspend(() => {
    const events = page.client.events(page.release.withEvents, board, { after: 0 })
    return Effect.raceFirst(Effect.ignore(Stream.runDrain(events)), Effect.sleep(4 * tempo))
  })
