/** Finds the longest timer of a protocol, which decides how long its last requests may take. */
import type { Millis, Outbox, Protocol, Vocabulary } from "../../../core/Protocol.js"
import { protocolOf, type SystemModel } from "../../model/SystemModel.js"
import { ofSystem } from "../../simulation/ModelScenario.js"
import * as Simulation from "../../simulation/Simulation.js"

/** Returns the longest delay of a timer in a few short simulations. */
export const longestTimer = (model: SystemModel<Vocabulary, unknown>): Millis => {
  let longest = 0
  const scenario = ofSystem({
    ...model,
    protocol: (node) => observingTimers(protocolOf(model, node), (millis) => longest = Math.max(longest, millis))
  })
  for (const seed of [1, 2, 3]) Simulation.run(scenario, { seed, faults: "none", duration: 2_000, calm: 1 })
  return longest
}

/** Returns the protocol, which also reports the longest delay of each timer that it sets. */
export const observingTimers = (
  protocol: Protocol<Vocabulary>,
  onDelay: (millis: Millis) => void
): Protocol<Vocabulary> => {
  const wrap = (out: Outbox<Vocabulary>): Outbox<Vocabulary> => ({
    now: out.now,
    send: (to, message) => out.send(to, message),
    persist: (record) => out.persist(record),
    cancelTimer: (timer) => out.cancelTimer(timer),
    reply: (id, reply) => out.reply(id, reply),
    emit: (event) => out.emit(event),
    choose: (n, label) => out.choose(n, label),
    setTimer: (timer, min, max = min) => {
      onDelay(max)
      out.setTimer(timer, min, max)
    }
  })
  const { onDurable, onRequest, onTimer } = protocol
  return {
    ...protocol,
    start: (self, durable, out) => protocol.start(self, durable, wrap(out)),
    onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, wrap(out)),
    ...onTimer && { onTimer: (state, timer, out) => onTimer(state, timer, wrap(out)) },
    ...onRequest && { onRequest: (state, id, request, out) => onRequest(state, id, request, wrap(out)) },
    ...onDurable && { onDurable: (state, durable, out) => onDurable(state, durable, wrap(out)) }
  }
}
