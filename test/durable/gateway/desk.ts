/** An exposed actor, and a peer that speaks the frames of RPC itself. */
import { Effect, Schema } from "effect"
import { Actor, DurableActor } from "synod"
import { marks, protocolVersion } from "synod/durable/gateway/internal/rpc/group"

class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.String, failure: Schema.Int }) {}
class Shout extends Actor.Message("Shout", { length: Schema.Int }) {}
class Echo extends Actor.Request("Echo", { payload: { length: Schema.Int }, success: Schema.String }) {}
class Total extends Actor.Request("Total", { success: Schema.Int }) {}
class Crash extends Actor.Message("Crash", {}) {}
class Wait extends Actor.Message("Wait", {}) {}
class Reset extends Actor.Message("Reset", {}) {}
class Hidden extends Actor.Message("Hidden", {}) {}

export const Desk = DurableActor.make("Desk", {
  messages: [Add, Shout, Echo, Total, Crash, Wait, Reset],
  private: [Hidden],
  state: Schema.Int,
  events: Schema.String,
  initial: () => 0
})

export const DeskLive = Desk.on((self) => ({
  Add: (total, { by }) => {
    if (by < 0) return Effect.fail(by)
    self.publish(String(by))
    return Actor.reply(`${self.caller} ${total + by}`, total + by)
  },
  Shout: (total, { length }) => (self.publish("x".repeat(length)), total),
  Echo: (total, { length }) => Actor.reply("x".repeat(length), total),
  Total: (total) => Actor.reply(total, total),
  Crash: () => Effect.die(new Error("the password is swordfish")),
  Wait: (total) => Effect.as(Effect.sleep(1_000), total),
  Reset: () => 0,
  Hidden: () => 0
}))

export const Desks = DurableActor.expose(Desk, {
  messages: [Add, Shout, Echo, Crash, Wait],
  events: true,
  views: [Total],
  apply: { Total: (total, event) => total + Number(event) }
})

export const rules = { authenticate: ({ token }) => token && { id: token }, authorize: () => ({ eventsAfter: 0 }) }

export const desk = { type: "Desk", id: "x" }

export const message = (tag, fields = {}, rest = {}) => ({ ...desk, tag, json: JSON.stringify(fields), ...rest })

/** `request` returns a list that fills with the values of its answer. */
export const peerOf = (write) => {
  const lists = []
  let pieces = ""
  const send = (frame) => write(JSON.stringify(frame))
  const peer = {
    send,
    write,
    acknowledges: true,
    closed: undefined,
    request: (tag, payload) => {
      const id = lists.push([]) - 1
      send({ _tag: "Request", id, tag, payload, headers: [], ...tag === "Hello" && { version: protocolVersion } })
      return lists[id]
    },
    receive: (data) => {
      const part = String(data)
      pieces += part[0] === marks.more || part[0] === marks.last ? part.slice(1) : part
      if (part[0] === marks.more) return
      const text = pieces
      pieces = ""
      const { _tag, exit, requestId, values } = JSON.parse(text)
      for (const value of values ?? (exit ? [exit.value ?? "end"] : [])) lists[requestId]?.push(value)
      if (_tag === "Chunk" && peer.acknowledges) send({ _tag: "Ack", requestId, length: text.length })
    }
  }
  return peer
}

export const brief = (value) => value.reason ?? value.json ?? value.events?.join() ?? value._tag ?? value
