/** Seeded histories of several guards on model servers. The data of a server are the set of writes that it has confirmed. */
import { Guard } from "synod/services/consensus/internal/timelines/Guard"
import { expect, it } from "vitest"
import { scaled } from "../scale.js"

/** A silent host is removed from the members after this many heartbeats. */
const lostAfter = 5

const addressOf = (name) => ({ host: name, port: 1 })

class World {
  now = 0
  serial = 0
  servers = []
  hosts = new Map()
  mail = []
  acks = []
  trace = []
  refusals = []
  /** If set, a message takes up to one heartbeat, so that reports cross each other. */
  isSlow = false

  constructor(private seed: number) {}

  below(count) {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((Math.imul(this.seed ^ this.seed >>> 15, 0x85ebca6b) >>> 0) / 2 ** 32 * count)
  }

  pick = (items) => items[this.below(items.length)]
  log = (text) => this.trace.push(`${this.now}: ${text}`)

  /** A promoted standby, a copy of the files or a restored dump. */
  fork(from, kind = this.pick(["promoted", "promoted", "files", "dump"])) {
    const { number, store } = kind === "dump" ? { store: `store${this.serial}`, number: 1 } : from.own
    const server = {
      id: this.servers.length,
      own: { store, number: number + Number(kind === "promoted"), started: ++this.serial },
      mode: "up",
      notes: new Map(from.notes),
      members: new Map(from.members),
      data: new Set(from.data)
    }
    this.log(`server ${server.id} is ${kind} from ${from.id}`)
    this.servers.push(server)
    return server
  }

  set(server, mode) {
    this.log(`server ${server.id} is ${mode}`)
    if (server.mode === "down") server.own = { ...server.own, started: ++this.serial }
    server.mode = mode
  }

  point(host, server) {
    this.log(`${host.name} moves to ${server.id}`)
    host.server = server
    host.stay = {}
  }

  stop({ name }) {
    this.log(`${name} stops`)
    this.hosts.delete(name)
  }

  start(server, name = `host${++this.serial}`) {
    const { hosts, mail } = this
    const directory = {
      address: addressOf(name),
      configured: () => [],
      connected: () => [],
      hasTwin: () => false,
      inquire: (to, _, text, onEnd) =>
        mail.push(() => onEnd(to === name ? undefined : hosts.get(to)?.guard.answer(text)))
    }
    const tell = (to, side) => mail.push(() => hosts.get(to)?.guard.receive(name, side))
    const guard = new Guard({ node: name, isHost: true, reset: "RESET", tell, hurry() {}, directory: () => directory })
    guard.hasJoined = true
    this.log(`${name} starts on ${server.id}`)
    return hosts.set(name, { name, server, guard, rounds: 0, stay: {} }).get(name)
  }

  on = (server) => [...this.hosts.values()].filter((host) => host.server === server)

  deliver() {
    if (this.isSlow) return this.mail.splice(0, this.below(this.mail.length + 1)).forEach((one) => one())
    while (this.mail.length > 0) this.mail.splice(0).forEach((one) => one())
  }

  turn(host) {
    const { guard, name, server } = host
    guard.beat()
    this.deliver()
    if (server.mode === "down") return void (host.rounds = 0)
    const [{ own }, members] = [server, [...server.members]]
    const addresses = () => members.map(([node]) => [node, addressOf(node)])
    const sight = { own, notes: new Map(server.notes), identity: 0, hosts: () => members, addresses }
    const notes = guard.observe(sight, guard.begin())
    if (guard.problem !== undefined) this.refusals.push(server)
    if (server.mode !== "up") return this.deliver()
    for (const [key, value] of notes) server.notes[value === undefined ? "delete" : "set"](key, value)
    if (guard.obstacle === undefined) {
      server.members.set(name, this.now)
      host.rounds++
      for (const [node, at] of members) {
        if (node !== name && Math.min(host.rounds, this.now - at) > lostAfter) server.members.delete(node)
      }
    }
    if (guard.obstacle === undefined || notes.length > 0) guard.onWrite(own, notes)
    const { isPlacing } = guard
    this.deliver()
    if (guard.obstacle !== undefined || isPlacing || guard.isFenced) return
    this.acks.push({ at: this.now, host, server, stay: host.stay, lacks: this.acks.length - server.data.size })
    server.data.add(this.acks.length)
  }

  run(beats) {
    for (const end = this.now + beats; this.now < end;) {
      this.now++
      if (this.isSlow) this.mail.splice(0).forEach((one) => one())
      const waiting = [...this.hosts.values()]
      while (waiting.length > 0) this.turn(waiting.splice(this.below(waiting.length), 1)[0])
    }
  }

  /** A rolling deploy, in which a host keeps its name or gets a new one. */
  replace(host, server = host.server) {
    if (this.below(2) === 0) return void this.start(server, host.name)
    this.start(server)
    this.run(2 + this.below(8))
    this.stop(host)
  }

  get serving() {
    return this.acks.filter(({ at }) => at === this.now)
  }

  /** No host has gone on committing at its server after another server had begun to. */
  expectNoOverlap() {
    const late = this.acks.find(({ server, stay }, i) => {
      const previous = this.acks.findLastIndex((ack, j) => j < i && ack.stay === stay)
      return previous >= 0 && this.acks.slice(previous, i).some((ack) => ack.server !== server)
    })
    expect(late && `${late.host.name} at ${late.at}`, "a commit beside another server").toBeUndefined()
  }

  /** No server has acknowledged a write while it lacked an earlier one, and all hosts of this one serve. */
  expectOneHistory(server) {
    this.run(20)
    expect(this.acks.find(({ lacks }) => lacks > 0)?.at, "the time of a stale write").toBeUndefined()
    expect(this.refusals.includes(server), "refused").toBe(false)
    expect(this.serving.length).toBe(this.on(server).length)
  }
}

const law = (name, history) =>
  it(name, () => {
    for (let seed = 1; seed <= scaled(8); seed++) {
      const world = new World(seed)
      const primary = world.fork({}, "dump")
      for (let i = world.below(3); i >= 0; i--) world.start(primary)
      world.run(8)
      try {
        history(world, primary)
        world.expectNoOverlap()
      } catch (cause) {
        throw new Error(`seed ${seed}: ${world.trace.join("; ")}`, { cause })
      }
    }
  })

law("restarts, failovers and deploys are never refused", (world, primary) => {
  for (let i = 0; i < 4; i++) {
    const [hosts, event] = [world.on(primary), world.pick(["restart", "failover", "failover", "deploy"])]
    if (event !== "deploy") world.set(primary, event === "restart" ? "down" : world.pick(["down", "read-only"]))
    world.run(world.below(12))
    if (event === "restart") world.set(primary, "up")
    if (event === "failover") primary = world.fork(primary)
    for (const host of hosts) {
      if (world.below(2) === 0) world.replace(host, primary)
      else world.point(host, primary)
      world.run(world.below(12))
    }
    world.expectOneHistory(primary)
  }
})

law("a former primary that returns never serves, whichever side replaces its hosts", (world, former) => {
  world.set(former, world.pick(["down", "read-only"]))
  world.run(world.below(10))
  const primary = world.fork(former)
  world.start(primary)
  world.run(15)
  for (let i = world.below(3); i > 0; i--) world.replace(world.on(primary)[0])
  world.run(world.below(30))
  if (world.below(2) === 0) world.stop(world.on(primary)[0])
  else for (const { name } of world.on(former)) world.start(former, name)
  world.run(8 + world.below(20))
  world.set(former, "up")
  world.run(5 + world.below(20))
  world.start(primary)
  world.start(former)
  world.expectOneHistory(primary)
  for (const { guard } of world.on(former)) expect(guard.problem).toContain("another server")
})

law("a copy never serves beside its original, and its hosts do no harm there", (world, primary) => {
  let copy = world.fork(primary)
  const drill = world.start(copy)
  world.run(12)
  for (let i = 0; i < 4; i++) {
    world.pick([
      () => world.point(drill, copy = world.fork(copy, "promoted")),
      () => world.start(copy),
      () => world.replace(world.pick(world.on(primary))),
      ...[primary, copy].map((server) => () => {
        world.set(server, "down")
        world.run(world.below(20))
        world.set(server, "up")
      })
    ])()
    world.run(world.below(8))
  }
  world.point(drill, primary)
  world.expectOneHistory(primary)
})

law("hosts that are led to copies commit there only when the others have stopped", (world, primary) => {
  world.start(primary)
  world.run(8)
  world.isSlow = true
  for (const host of world.on(primary).slice(world.below(2))) world.point(host, world.fork(primary))
  world.run(world.below(3))
  const stalled = world.below(2) === 0 ? world.servers : []
  for (const mode of ["read-only", "up"]) {
    for (const server of stalled) world.set(server, mode)
    world.run(8)
  }
  world.run(20)
  expect(new Set(world.serving.map((ack) => ack.server)).size).toBe(1)
})

law("after any faults, hosts that know each other serve on one server at most, and the others say why", (world) => {
  for (let i = 0; i < 14; i++) {
    const [server, host] = [world.pick(world.servers), world.pick([...world.hosts.values()])]
    world.pick([
      () => world.set(server, world.pick(["up", "down", "read-only"])),
      () => world.point(host, world.fork(server)),
      () => world.point(host, server)
    ])()
    world.run(world.below(8))
    if (world.below(2) === 0) continue
    world.run(4)
    expect(new Set(world.serving.map((ack) => ack.server)).size).toBeLessThan(2)
  }
  world.run(20)
  for (const host of world.hosts.values()) {
    const serves = world.serving.some((ack) => ack.host === host)
    if (host.server.mode === "up") expect(host.guard.problem === undefined).toBe(serves)
  }
})
