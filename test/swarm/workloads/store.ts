/** The key-value store, with transactions, leases, listings, watches and backups. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { Command, Result } from "../../../src/protocols/key-value/KeyValue.js"
import * as Semantics from "../../../src/protocols/key-value/KeyValue.js"
import type { Machine } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import { Consensus } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import * as DiskKeyValue from "../../../src/services/key-value/DiskKeyValue.js"
import { packersFrom } from "../../../src/services/key-value/internal/stateCodec.js"
import { KeyValue } from "../../../src/services/key-value/KeyValue.js"
import { maxDrift } from "../foundations/algorithms.js"
import { Ledger } from "../judges/Ledger.js"
import type { At, Backup, Run, Workload } from "../Workload.js"
import * as Clients from "./clients.js"
import { takeBackup } from "./storeBackup.js"
import { StoreClient, type StoreLedger } from "./storeClient.js"
import { storeModel } from "./storeModel.js"
import { Watcher } from "./storeWatcher.js"

export const store: Workload = {
  name: "store",
  service: "store",
  isPassive: true,
  rareEvents: [
    ...Clients.rareEvents,
    "lease expired",
    "listing of several pages",
    "watch compacted",
    "watch resumed",
    "full store freed"
  ],
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const ledger = ledgerOf(run)
      const client = new StoreClient(run, ledger)
      const watchers = run.allows("watches") ? [new Watcher(run, ledger), new Watcher(run, ledger)] : []
      const layer = run.configuration.state === "disk" ? DiskKeyValue.layer : KeyValue.layer
      const isEphemeral = ["leases", "ephemeral keys", "quota"].every(run.allows)
      return use({
        layer: ({ node }) => Layer.provide(layer, reporting(run, ledger, node)),
        clients: (at) =>
          Effect.all([
            Clients.atEachStart(run, at, client.readAll("stale")),
            Effect.forEach(watchers, (watcher) => Effect.forkScoped(Clients.visiting(run, at, watcher.visit))),
            Clients.runClients(run, at, isEphemeral ? client.ephemeral : client.operations)
          ], { discard: true }),
        settle: (at) => settle(run, at, client, watchers),
        judge: () => client.judgeHistory(),
        backUp: backUp(run, ledger, client)
      })
    })
}

/** Also checks that no lease ends early. */
const ledgerOf = (run: Run): StoreLedger => {
  const renewedAt = new Map<number, number>()
  return new Ledger(run, storeModel, ({ executed, state }) => {
    const { command, result: { leased } } = executed!
    if (command._tag !== "Lease" || typeof leased !== "object") return
    const { lease, ttl } = leased
    if (command.request._tag === "Grant" || command.request._tag === "Renew") renewedAt.set(lease, run.now())
    if (command.request._tag !== "Expire" || state.leases.has(lease)) return
    run.count("lease expired")
    const age = run.now() - renewedAt.get(lease)!
    if (age < 1_000 * ttl * (1 - maxDrift)) run.violation("leases", `lease ${lease} of ${ttl} s ended after ${age} ms`)
  })
}

const everyKey = packersFrom(0)

/** A consensus whose store reports each command to the ledger. */
const reporting = (run: Run, ledger: StoreLedger, node: string): Layer.Layer<Consensus, never, Consensus> => {
  const reported = (machine: Machine<Semantics.Store, Command, Result>): typeof machine => ({
    ...machine,
    apply: (before, command, version, revision = 1) => {
      const outcome = machine.apply(before, command, version, revision)
      ledger.executed(node, revision, command, outcome[1])
      return outcome
    },
    applyAll: machine.applyAll && ((before, commands, version, revision = 1, series) => {
      const outcome = run.configuration.state === "packed"
        ? Semantics.applyAll(before, commands, revision, series, everyKey)
        : machine.applyAll!(before, commands, version, revision, series)
      commands.forEach((command, i) => ledger.executed(node, revision + i, command, outcome[1][i]!))
      return outcome
    })
  })
  return Layer.effect(
    Consensus,
    Effect.map(Consensus, (consensus) => ({
      ...consensus,
      // the layers of the store replicate no other machine
      replicate: (machine) => consensus.replicate(reported(machine as never) as unknown as typeof machine)
    }))
  )
}

const settle = (run: Run, at: At<KeyValue>, client: StoreClient, watchers: ReadonlyArray<Watcher>) =>
  Effect.gen(function*() {
    const { ledger } = client
    yield* run.eventually(
      "leases end",
      Effect.sync(() =>
        ledger.last.state.leases.size === 0 ? undefined : `${[...ledger.last.state.leases.keys()]} last`
      )
    )
    yield* Clients.atEachMember(run, at, "the store is read", client.readAll("linearizable"))
    if (client.wasFull) {
      yield* Clients.atEachMember(run, at, "a full store drains", client.drain)
      run.count("full store freed")
    }
    // the last command of a client may have filled the store
    const touch = Effect.tap(
      client.touch,
      (found) => found !== undefined && client.wasFull ? Effect.asVoid(client.drain) : Effect.void
    )
    yield* Clients.atEachMember(run, at, "the store is written", touch)
    for (const watcher of watchers) yield* run.eventually("watches are fresh", Effect.sync(() => watcher.lag()))
  })

const backUp = (run: Run, ledger: StoreLedger, client: StoreClient) =>
  Effect.suspend(() => {
    const level = Clients.drawLevel(run.draws)
    const check = ledger.read("a backup", level, { seen: 0 })
    return Effect.map(
      takeBackup(run, level),
      Option.map(({ entries, restore, revision }): Backup => {
        check(entries.toSorted((a, b) => a.key < b.key ? -1 : 1), (model) => model.list(""), revision)
        const onRestore = () => {
          client.endHistory()
          ledger.restore(ledger.steps[ledger.positionOf(revision) ?? 0]!.state.restored())
        }
        return { revision, restore, onRestore }
      })
    )
  })
