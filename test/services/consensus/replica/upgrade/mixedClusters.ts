/** Stories about a cluster whose nodes have different releases, on each foundation. */
import { Context, Effect, Fiber, Layer } from "effect"
import { LogConsensus, MachineChange, MemoryLog, Network, Pbft, SharedLog, Storage } from "synod"
import * as Choice from "synod/core/Choice"
import { StateDisk } from "synod/lab/testing/internal/states/StateDisk"
import { LogUnavailable } from "synod/services/consensus/SharedLogError"
import { StorageClosed } from "synod/storage/StorageError"
import { vi } from "vitest"
import { it } from "../../../../simulated.js"
import { changing } from "../../../layers.js"
import { quiet } from "../../../support.js"
import { plain } from "./keyFilters.js"
import { cluster, memory, names } from "./upgrades.js"

/** After `life.isKilled`, the node stores nothing more. */
const mortal = (storage, node, life) => ({
  ...storage,
  open: (options) =>
    life.isKilled ? Effect.never : Effect.map(storage.open(options), (journal) => ({
      ...journal,
      unsafeAppend: (frame, onDurable) => {
        if (!life.isKilled) return journal.unsafeAppend(frame, onDurable)
        onDurable(new StorageClosed({ node }))
        return 0
      }
    }))
})

/** After `life.isKilled`, the node sends nothing more. */
const linked = (network, life, link) => ({
  stats: network.stats,
  join: (options) =>
    Effect.map(network.join(options), (endpoint) => ({
      ...endpoint,
      send: (to, message) => {
        const millis = life.isKilled ? Infinity : link.delay(options.node, to, message)
        if (millis === 0) endpoint.send(to, message)
        else if (millis < Infinity) link.after(millis, () => life.isKilled || endpoint.send(to, message))
      },
      reachable: (to) => link.isUnmet?.(options.node, to) !== true && endpoint.reachable(to),
      peer: (node) => link.isUnmet?.(options.node, node) ? undefined : endpoint.peer(node)
    }))
})

const journaled = (algorithm) =>
  Effect.gen(function*() {
    const { ground, newNetwork } = yield* memory
    const [lives, disks, states] = [new Map(), new Map(), new Map()]
    const [scope, runtime] = [yield* Effect.scope, yield* Effect.context()]
    /** A story may set `delay`, which returns a message's milliseconds, and `isUnmet`, which hides a connection. */
    const link = {
      delay: () => 0,
      after: (millis, send) => Effect.runForkWith(runtime)(Effect.delay(Effect.sync(send), millis))
    }
    const nodes = yield* cluster(algorithm, (node) => {
      const life = { isKilled: false }
      lives.set(node, life)
      if (!states.has(node)) states.set(node, new StateDisk(Choice.random(1)))
      const storageIn = (context) => mortal(Context.get(disks.get(node) ?? context, Storage.Storage), node, life)
      return changing(ground(), (context) =>
        context.pipe(
          Context.add(
            Storage.Storage,
            link.hasStatesOnDisk ? states.get(node).under(storageIn(context)) : storageIn(context)
          ),
          Context.add(Network.Network, linked(Context.get(context, Network.Network), life, link))
        ))
    })
    return {
      ...nodes,
      /** Lets the nodes that start later keep a state on disk. */
      useDisks: () => link.hasStatesOnDisk = true,
      link,
      newNetwork,
      kill: (node) => Effect.suspend(() => (lives.get(node).isKilled = true, nodes.stop(node))),
      /** The next start of the node has an empty data folder. */
      wipe: (node) =>
        Effect.map(Layer.buildWithScope(Layer.fresh(Storage.layerMemory), scope), (disk) => {
          disks.set(node, disk)
          states.delete(node)
        })
    }
  })

const four = [...names, "d"]

const signed = () => {
  const keys = Object.fromEntries(four.map((node) => [node, Pbft.generateKeys()]))
  const publicKeys = Object.fromEntries(four.map((node) => [node, keys[node].publicKey]))
  return journaled((options) => {
    const { privateKey } = keys[options.node]
    return Pbft.layer({
      ...options,
      nodes: four,
      snapshotEvery: 32,
      authentication: { _tag: "Ed25519", privateKey, publicKeys }
    })
  })
}

/** After `life.isKilled`, the node writes nothing more. */
const mortalLog = (service, life, loads) => {
  const alive = (write) => (...given) => Effect.suspend(() => life.isKilled ? Effect.fail(killed) : write(...given))
  const mortalOf = (log) => ({
    ...log,
    append: alive((...given) => {
      const append = life.isLostInKill ? alive(log.append)(...given) : log.append(...given)
      return life.holdMillis ? held(append, life.holdMillis) : append
    }),
    compact: alive(log.compact),
    snapshot: {
      ...log.snapshot,
      save: alive(log.snapshot.save),
      load: Effect.suspend(() => loads.millis > 0 ? Effect.delay(log.snapshot.load, loads.millis) : log.snapshot.load)
    }
  })
  return { ...service, open: (name) => Effect.map(service.open(name), mortalOf) }
}
const held = (append, millis) => Effect.flatMap(Effect.forkDetach(Effect.delay(append, millis)), Fiber.join)
const killed = new LogUnavailable({ engine: "memory", detail: "killed" })

const logged = () => {
  const [log, lives, loads] = [MemoryLog.make(), new Map(), { millis: 0 }]
  const serviceOf = (node) => mortalLog(log.connect(node), lives.set(node, { isKilled: false }).get(node), loads)
  return Effect.map(
    cluster(
      ({ node }) => LogConsensus.layer({ node, cluster: "keys" }),
      (node) => Layer.sync(SharedLog.SharedLog, () => serviceOf(node))
    ),
    (nodes) => ({
      ...nodes,
      /** A story may set the `millis` that loading a snapshot takes. */
      loads,
      holdAppends: (node, holdMillis, { isLostInKill = false } = {}) =>
        Object.assign(lives.get(node), { holdMillis, isLostInKill }),
      kill: (node) => Effect.suspend(() => (lives.get(node).isKilled = true, nodes.stop(node)))
    })
  )
}

export const foundations = {
  Raft: { members: names, make: () => journaled("Raft") },
  "Multi-Paxos": { members: names, make: () => journaled("Multi-Paxos") },
  "a shared log": { members: names, make: logged },
  PBFT: { members: four, make: signed }
}

/** Sets the token with which an operator allows two releases with different classes to run together. */
export const acceptClasses = (before, after) => {
  const verdict = JSON.stringify(MachineChange.check(before, after))
  vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=([\w@-]+)/.exec(verdict)?.[1])
}

/** Returns why the node does not start, or stops. */
export const refusalOf = (nodes, node, machine) =>
  Effect.matchEffect(nodes.start(node, machine), {
    onFailure: (error) => Effect.succeed(String(error)),
    onSuccess: () => Effect.map(nodes.stopped, (all) => all[node])
  })

export const storyOn = (foundation) => (name, body, seeds = 1) => {
  const { make, members } = foundations[foundation]
  const helped = (nodes) => ({
    ...nodes,
    /** Each node proposes its own name. */
    startAll: (releaseOf) =>
      Effect.all([
        Effect.forEach(members, (node) => nodes.start(node, releaseOf(node))),
        Effect.forEach(members, (node) => Effect.suspend(() => nodes.at(node).propose(node))),
        Effect.sleep(500)
      ]),
    /** Restarts the nodes one by one, and waits until they know each other. */
    deploy: (machine) =>
      Effect.andThen(
        Effect.forEach(members, (node) => Effect.delay(nodes.restart(node, machine), 500)),
        Effect.sleep(1_000)
      ),
    keysAt: (some, { unwrap } = plain) =>
      Effect.forEach(some, (node) => nodes.at(node).read((state) => Object.keys(unwrap(state)).toSorted())),
    /** The problems of the nodes that have one after some seconds. */
    stopped: Effect.forEach(members, (node) => Effect.suspend(() => nodes.at(node).status)).pipe(
      Effect.map((all) => Object.fromEntries(all.flatMap(({ problem }, i) => problem ? [[members[i], problem]] : []))),
      Effect.delay(4_000)
    )
  })
  it.sim(
    `on ${foundation}, ${name}`,
    { seeds, allowsDefect: () => true }, // members halt on purpose, and the stories judge their problems
    quiet(Effect.scoped(Effect.flatMap(Effect.suspend(make), (nodes) => Effect.gen(() => body(helped(nodes))))))
  )
}
