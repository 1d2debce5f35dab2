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

const ok = (output = null) => ({ _tag: "Ok", output })

/**
 * Node a owns a value, and lends it to b for 100 ms from the moment at which b asks. It refuses writes for `ownerMillis` after that.
 * With `ticks`, b also has a timer that does nothing.
 */
export const lease = (ownerMillis: number, ticks = false) =>
  Protocol.make({
    name: "lease",
    start: ({ id }, _, out) => {
      if (ticks && id === "b") out.setTimer("tick", 10)
      return { id, value: null, isLent: false, asked: null }
    },
    onRequest: (state, id, { _tag, value }, out) => {
      const isServed = _tag === "Read" ? state.id === "a" || state.isLent : state.id === "a" && !state.isLent
      out.reply(id, isServed ? ok(state.value) : { _tag: "Fail" })
      if (isServed && _tag === "Write") return { ...state, value }
      if (state.id === "a" || _tag === "Write" || state.asked !== null) return state
      out.setTimer("end", 100)
      out.send("a", { id })
      return { ...state, asked: id }
    },
    onMessage: (state, from, { id, value }, out) => {
      if (from === "a") return id === state.asked ? { ...state, value, isLent: true } : state
      out.setTimer("end", ownerMillis)
      out.send(from, { id, value: state.value })
      return { ...state, isLent: true }
    },
    onTimer: (state, timer, out) => {
      if (timer === "end") return { ...state, isLent: false, asked: null }
      out.setTimer("tick", 10)
      return state
    }
  })

/** Node a holds each request for 50 ms, and refuses it if another one comes meanwhile. The others tell it of theirs, and refuse them. */
export const touchy = Protocol.make({
  name: "touchy",
  start: ({ id }) => ({ id, value: null, open: null }),
  onRequest: (state, id, operation, out) => {
    if (state.id === "a" && state.open === null) {
      out.setTimer("answer", 50)
      return { ...state, open: { id, operation } }
    }
    out.send("a", "conflict")
    out.setTimer({ refusal: id }, 100)
    return state
  },
  onMessage: (state, _, __, out) => {
    if (state.open === null) return state
    out.reply(state.open.id, { _tag: "Fail" })
    return { ...state, open: null }
  },
  onTimer: (state, timer, out) => {
    if (timer !== "answer") out.reply(timer.refusal, { _tag: "Fail" })
    if (timer !== "answer" || state.open === null) return state
    const [value, result] = applyRegister(state.value, state.open.operation)
    out.reply(state.open.id, ok(result))
    return { ...state, value, open: null }
  }
})

/** A register on majorities, after Attiya, Bar-Noy and Dolev. Each operation reads a majority, and then writes to one. */
export const majorities = (bug?: "counts answers" | "answers before its write") =>
  Protocol.make({
    name: "majorities",
    durable: { empty: { stamp: [0, ""], value: null }, fold: (_, cell) => cell },
    start: (self, cell) => ({ self, cell, open: {} }),
    onRequest: (state, id, operation, out) => {
      for (const node of state.self.nodes) out.send(node, { _tag: "Get", id })
      out.setTimer(id, 200)
      return { ...state, open: { ...state.open, [id]: { operation, awaits: "Has", from: [], cell: state.cell } } }
    },
    onTimer: (state, id, out) => {
      const { [id]: _, ...open } = state.open
      out.reply(id, { _tag: "Unknown" })
      return { ...state, open }
    },
    onMessage: (state, sender, { _tag, cell, id }, out) => {
      const newer = (a, b) => (a.stamp[0] - b.stamp[0] || Number(a.stamp[1] > b.stamp[1])) > 0 ? a : b
      if (_tag === "Get") return out.send(sender, { _tag: "Has", id, cell: state.cell }), state
      if (_tag === "Set") {
        out.persist(newer(cell, state.cell))
        void (bug === "answers before its write" ? out.now : out).send(sender, { _tag: "Done", id })
        return { ...state, cell: newer(cell, state.cell) }
      }
      const { [id]: own, ...others } = state.open
      if (own?.awaits !== _tag || (own.from.includes(sender) && bug !== "counts answers")) return state
      const best = _tag === "Has" ? newer(cell, own.cell) : own.cell
      const keep = (changes) => ({ ...state, open: { ...others, [id]: { ...own, ...changes } } })
      if (own.from.length === 0) return keep({ from: [sender], cell: best })
      if (_tag === "Done") {
        out.reply(id, ok(best.value))
        out.cancelTimer(id)
        return { ...state, open: others }
      }
      const stamp = [best.stamp[0] + 1, `${state.self.id} ${id}`]
      const next = own.operation._tag === "Read" ? best : { stamp, value: own.operation.value }
      for (const node of state.self.nodes) out.send(node, { _tag: "Set", id, cell: next })
      return keep({ awaits: "Done", from: [], cell: next })
    }
  })
