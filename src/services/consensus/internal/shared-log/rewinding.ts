/**
 * Takes a node back when the log has decided a batch in another way than the node has executed it
 * (`../replica/outcomes/Outcomes.ts`). The node returns to a state from before that batch, and reads the entries after it again.
 * So being overruled costs a few entries, and no snapshot is loaded.
 *
 * @internal
 */
import type { Protocol } from "../../../../core/Protocol.js"
import { advance } from "../../../../protocols/shared-log/Applying.js"
import { copy, look, type Out } from "../../../../protocols/shared-log/Node.js"
import type { Config, Entry, Message, SharedLog, State } from "../../../../protocols/shared-log/Types.js"
import type { Batch } from "../replica/batch.js"
import { type Outcomes, Overruled } from "../replica/outcomes/Outcomes.js"

type Checkpoint<S, C, R> = Pick<State<S, C, R>, "applied" | "isLoaded" | "machine" | "sessions">

/** Runs a step, and passes its answers and events on only if it ends. Executing entries has no other effects. */
const attempt = <S, C, R, A>(out: Out<S, C, R>, step: (out: Out<S, C, R>) => A): A => {
  const effects: Array<() => void> = []
  const result = step({
    now: {
      send: (to, message) => out.now.send(to, message),
      reply: (id, reply) => void effects.push(() => out.now.reply(id, reply)),
      emit: (event) => void effects.push(() => out.now.emit(event))
    },
    send: (to, message) => out.send(to, message),
    reply: (id, reply) => out.reply(id, reply),
    emit: (event) => out.emit(event),
    persist: (record) => out.persist(record),
    setTimer: (timer, min, max) => out.setTimer(timer, min, max),
    cancelTimer: (timer) => out.cancelTimer(timer),
    choose: (n, label) => out.choose(n, label)
  })
  for (const effect of effects) effect()
  return result
}

export const rewinding = <S, C extends Batch<unknown>, R>(
  config: Config<S, C, R>,
  protocol: Protocol<SharedLog<S, C, R>>,
  outcomes: Outcomes
): Protocol<SharedLog<S, C, R>> => {
  /** One state before each undecided batch, and the latest. */
  let checkpoints: Array<Checkpoint<S, C, R>> = []
  /** The last batch on which the node was overruled. */
  let overruled = 0

  const remember = ({ applied, isLoaded, machine, sessions }: State<S, C, R>): void => {
    // a snapshot may replace batches whose outcomes this node never learns
    if (!isLoaded) return void (checkpoints = [])
    const { unrecorded } = outcomes
    const lastBatch = unrecorded.findLast(({ index }) => index <= applied)?.index ?? 0
    while ((checkpoints.at(-1)?.applied ?? -1) >= lastBatch) checkpoints.pop()
    checkpoints.push({ applied, isLoaded, machine, sessions })
    while ((checkpoints[1]?.applied ?? Infinity) < (unrecorded[0]?.index ?? 0)) checkpoints.shift()
  }

  const rewound = (state: State<S, C, R>, index: number, out: Out<S, C, R>): State<S, C, R> => {
    if (state.applied < index) return state
    const start = { applied: 0, isLoaded: false, machine: config.machine.initial, sessions: [] }
    const draft = Object.assign(copy(state), checkpoints.findLast(({ applied }) => applied < index) ?? start)
    if (draft.due !== undefined && draft.due.index > draft.applied) {
      draft.due = undefined
      draft.since = { entries: config.snapshotEvery, bytes: draft.snapshot.bytes }
      outcomes.onImageVoid()
    }
    look(config, draft, out)
    return draft
  }

  /** The step runs again after each overruling, and then knows all outcomes that its page of entries decides. */
  const run = (
    first: State<S, C, R>,
    page: ReadonlyArray<Entry<C>>,
    out: Out<S, C, R>,
    step: (state: State<S, C, R>, out: Out<S, C, R>) => State<S, C, R>
  ): State<S, C, R> => {
    for (let state = first;;) {
      remember(state)
      try {
        return attempt(out, (held) => step(state, held))
      } catch (error) {
        if (!(error instanceof Overruled)) throw error
        state = rewound(state, overruled = error.index, out)
        const note = outcomes.readAhead(state.applied)
        // the votes on a batch count only together with all entries since that batch
        if (state !== first) continue
        for (const { operation, position } of page) if (operation._tag === "Command") note(operation.command, position)
      }
    }
  }

  /** Executes a page up to the overruled batch in a step of its own. The next overruling then need not go back as far. */
  const repeated = (state: State<S, C, R>, message: Message<C>, out: Out<S, C, R>): State<S, C, R> => {
    if (message._tag !== "Page" || message.ticket.life !== state.life || message.ticket.id !== state.fetching?.id) {
      return state
    }
    const { after, entries, through } = message
    if (after > state.applied || state.applied >= overruled || overruled >= through) return state
    const last = overruled
    const known = entries.filter(({ position }) => position <= last)
    return run(state, entries, out, (now, held) => {
      if (after > now.applied || !now.isLoaded) return now
      const draft = copy(now)
      advance(config, draft, known, last, held)
      return draft
    })
  }

  return {
    ...protocol,
    onMessage: (state, from, message, out) => {
      const page = message._tag === "Page" ? message.entries : []
      return run(repeated(state, message, out), page, out, (now, held) => protocol.onMessage(now, from, message, held))
    },
    onRequest: (state, id, request, out) =>
      run(state, [], out, (now, held) => protocol.onRequest!(now, id, request, held)) // it has one
  }
}
