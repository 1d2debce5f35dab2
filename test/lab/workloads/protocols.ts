/** Small protocols for the ready workloads, each with its bugs. */
import { Protocol } from "synod"

/** The first node applies all operations in one order. The others forward theirs until they have the result. */
export const primary = (apply, initial, bug?: "forgets results" | "replies early" | "bare ids") =>
  Protocol.make({
    name: "primary",
    durable: { empty: { value: initial, results: {} }, fold: (_, record) => record },
    start: (self, disk) => ({ self, ...disk, waiting: {} }),
    onRequest: (state, id, operation, out) => {
      out.send(state.self.nodes[0], { id, operation })
      out.setTimer("resend", 100)
      return { ...state, waiting: { ...state.waiting, [id]: operation } }
    },
    onTimer: (state, _, out) => {
      const waiting = Object.entries(state.waiting)
      for (const [id, operation] of waiting) out.send(state.self.nodes[0], { id: Number(id), operation })
      if (waiting.length > 0) out.setTimer("resend", 100)
      return state
    },
    onMessage: (state, from, { id, operation, result }, out) => {
      if (operation === undefined) {
        const { [id]: open, ...waiting } = state.waiting
        if (open === undefined) return state
        out.reply(id, result)
        return { ...state, waiting }
      }
      const key = bug === "bare ids" ? id : `${from} ${id}`
      if (key in state.results && bug !== "forgets results") {
        out.send(from, { id, result: state.results[key] })
        return state
      }
      const [value, answer] = apply(state.value, operation)
      const disk = { value, results: { ...state.results, [key]: answer } }
      out.persist(disk)
      void (bug === "replies early" ? out.now : out).send(from, { id, result: answer })
      return { ...state, ...disk }
    }
  })

export const applyRegister = (value, operation) =>
  operation._tag === "Read"
    ? [value, value]
    : operation._tag === "Write"
    ? [operation.value, null]
    : [value === operation.from ? operation.to : value, value === operation.from]

export const applyKeyValue = (data, { _tag, key, value }) =>
  _tag === "Get"
    ? [data, data[key] ?? null]
    : [{ ...data, [key]: (_tag === "Put" ? "" : data[key] ?? "") + value }, null]

export const applyLog = (entries, { _tag, value }) => _tag === "Read" ? [entries, entries] : [[...entries, value], null]

/** Each node keeps the writes of all nodes, and tells the others what it has. `result` computes a read from them. */
export const gossip = (result, bug?: "tells once" | "keeps copies") =>
  Protocol.make({
    name: "gossip",
    durable: { empty: [], fold: (_, writes) => writes },
    start: (self, writes, out) => {
      if (bug !== "tells once") out.setTimer("tell", 200)
      return { self, writes }
    },
    onRequest: (state, id, operation, out) => {
      if (operation._tag === "Read") {
        out.reply(id, result(state.writes))
        return state
      }
      const writes = [...state.writes, operation.value ?? operation.amount]
      out.persist(writes)
      out.reply(id, null)
      for (const node of state.self.nodes) if (node !== state.self.id) out.send(node, writes)
      return { ...state, writes }
    },
    onTimer: (state, _, out) => {
      for (const node of state.self.nodes) if (node !== state.self.id) out.send(node, state.writes)
      out.setTimer("tell", 200)
      return state
    },
    onMessage: (state, _, told, out) => {
      const fresh = told.filter((write) => !state.writes.includes(write))
      if (fresh.length === 0) return state
      const writes = [...state.writes, ...bug === "keeps copies" ? told : fresh]
      out.persist(writes)
      return { ...state, writes }
    }
  })

export const sumOf = (amounts) => amounts.reduce((sum, amount) => sum + amount, 0)
