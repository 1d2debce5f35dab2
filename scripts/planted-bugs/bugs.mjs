// Faults that Synod has had. `at` is a text of the file, in which «» mark the expression that has fixed the fault, and
// `bug` replaces that expression. `needs` names what a seed must draw to meet the fault.
const replica = "src/services/internal/replica"

export const bugs = [
  {
    name: "result-shared-with-the-state",
    file: `${replica}/client/proposals.ts`,
    at: "copyOf: «copier(machine.result)»",
    bug: "undefined",
    needs: ["machine", "changed arguments"]
  },
  {
    name: "proposer-applies-the-callers-object",
    file: `${replica}/values/copies.ts`,
    at: "return «proposalAt(codec, writer.bytes, start, end)»",
    bug: "{ ...proposalAt(codec, writer.bytes, start, end), command: given }",
    needs: ["machine", "changed arguments"]
  },
  {
    name: "watcher-changes-the-state",
    file: `${replica}/replica.ts`,
    at: "«new Feed<C, R>(settings.watchCapacity).copying(machine)»",
    bug: "new Feed(settings.watchCapacity)",
    needs: ["machine", "changed arguments", "watches"]
  },
  {
    name: "state-without-encoding",
    file: `${replica}/client/proposals.ts`,
    at: "«machines.map(needsCheck).includes(true)»",
    bug: "false",
    needs: ["machine", "failing commands"]
  },
  {
    name: "revisions-repeat-after-a-restore",
    file: `${replica}/revisionSkip.ts`,
    at: "if («restore === undefined») return undefined",
    bug: "true",
    needs: ["store", "restore"]
  },
  {
    name: "new-member-asks-nobody-for-pages",
    file: `${replica}/snapshot/receiver.ts`,
    at: "«[from, ...members().map(({ node }) => node).filter((id) => id !== from && knowsPages(links(), id))]»",
    bug: "members().map(({ node }) => node).filter((id) => knowsPages(links(), id))",
    needs: ["state: pages", "members"]
  },
  {
    name: "pages-exceed-a-message",
    file: `${replica}/snapshot/receiver.ts`,
    at: "messageBytes: «limits.resultBytes»",
    bug: "undefined",
    needs: ["store", "state: pages", "small messages", "members", "long values"]
  },
  {
    name: "pieces-exceed-a-message",
    file: `${replica}/snapshot/receiver.ts`,
    at: "disk?.connect(links, «limits.resultBytes»)",
    bug: "undefined",
    needs: ["store", "state: disk", "small messages", "members", "long values"]
  },
  {
    name: "migration-changes-the-state",
    file: `${replica}/upgrade/migration.ts`,
    at: "let state = «copy»",
    bug: "before.state",
    needs: ["machine", "upgrade", "migration", "changed arguments"]
  },
  {
    name: "held-command-is-not-copied",
    file: `${replica}/upgrade/callGate.ts`,
    at: "copyOf: «copier(machine.command)»",
    bug: "(command) => command",
    needs: ["machine", "upgrade", "changed arguments"]
  },
  {
    name: "no-repair",
    file: `${replica}/replica.ts`,
    at: "«yield* makeRepair<S, C, R, P>(algorithm, host, port)»",
    bug: "undefined",
    needs: ["store", "damaged disk", "state: disk"]
  },
  {
    name: "blank-voter-is-not-admitted-first",
    file: `${replica}/interface.ts`,
    at: "«isAdministrable && options?.force !== true»",
    bug: "false",
    needs: ["store", "raft", "members"]
  },
  {
    name: "read-on-disk-names-an-earlier-revision",
    file: "src/services/DiskState.ts",
    at: "«Math.max(revision, held.ledger.revision)»",
    bug: "revision",
    needs: ["machine", "state: disk", "kill all"]
  },
  {
    name: "initial-state-is-not-recorded",
    file: `${replica}/upgrade/InitialState.ts`,
    at: "if («recorded === undefined || this.isOwn») return own.state",
    bug: "true",
    needs: ["machine", "upgrade", "new initial state"]
  },
  {
    name: "full-after-the-lease-ended",
    file: "src/services/internal/key-value/machine.ts",
    at: "return «leaseGrowth(store, command.request)»",
    bug: "command.request._tag === \"Grant\" ? detailBytes : 0",
    needs: ["store", "quota", "leases"]
  },
  {
    name: "listing-fails-at-damage",
    file: `${replica}/repair/retry.ts`,
    at: "«times === 0» ? work",
    bug: "true",
    needs: ["store", "damaged disk", "listings"]
  },
  {
    name: "received-state-is-deleted",
    file: `${replica}/snapshot/receiver.ts`,
    at: "«reply && onReply(reply._tag === \"SnapshotKept\")»",
    bug: "onReply(reply?._tag === \"SnapshotKept\")",
    needs: ["store", "state: disk", "crash", "members"]
  }
]

/** Returns the source with a bug, which `globalThis.plantedBug` switches on. Throws if its place is not unique. */
export const planted = (source, { at, bug, file, name }) => {
  const [before, fix, after] = at.split(/[«»]/)
  const parts = source.split(before + fix + after)
  if (parts.length !== 2) throw new Error(`${name}: ${file} has its place ${parts.length - 1} times`)
  return parts.join(`${before}(globalThis.plantedBug === "${name}" ? (${bug}) : (${fix}))${after}`)
}
