// Faults that Synod has had. `at` is a text of the file, in which «» mark the expression that has fixed the fault, and
// `bug` replaces that expression. `needs` names what a seed must draw to meet the fault, or after "no" must not draw.
// With a `feature`, the bug is sought in the joints of durable actors, where a `disturbance` comes in each round.
// With a `scenario`, it is sought in that scenario of durable actors.
// `design` has the values that such a seed must draw.
// With a `law`, only that law counts as finding it.
// With a `test`, no seed is sought, and that test must find it. Its `name` is as in its `file`, with any `%s`.
// The expression must run in each seed, and not only when its module is loaded.
const actor = "src/actor/internal"
const replica = "src/services/consensus/internal/replica"

export const bugs = [
  {
    name: "result-shared-with-the-state",
    file: `${replica}/client/proposals.ts`,
    at: "copyOf: «copier(machine.result)»",
    bug: "undefined",
    needs: ["machine", "changed arguments"]
  },
  {
    name: "joining-member-takes-part-unadmitted",
    file: "src/protocols/replication/Admission.ts",
    at: "const joins = «role._tag === \"Newcomer\" && peers.length === 0»",
    bug: "false",
    needs: ["multi-paxos", "members", "mixed first starts", "no cluster node"]
  },
  {
    name: "backup-of-several-moments",
    file: "src/cluster/internal/backup/moment.ts",
    at: "(holds) => «holds» ?",
    bug: "true",
    needs: ["whole backups"]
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
    at: "«[from, ...members().map(({ node }) => node).filter((id) => id !== from)]»",
    bug: "members().map(({ node }) => node)",
    needs: ["state: pages", "members"]
  },
  {
    name: "pages-exceed-a-message",
    file: `${replica}/snapshot/receiver.ts`,
    at: "messageBytes: «limits.pagesBytes»",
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
    file: `${replica}/liveMajority.ts`,
    at: "«{ _tag: \"Blank\", nodes: blank }»",
    bug: "{ _tag: \"Live\" }",
    needs: ["raft", "members", "lost machines"]
  },
  {
    name: "read-on-disk-names-an-earlier-revision",
    file: "src/services/consensus/DiskState.ts",
    at: "«Math.max(revision, ledger.revision)»",
    bug: "revision",
    needs: ["machine", "state: disk", "reads at a start"]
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
    file: "src/services/key-value/internal/machine.ts",
    at: "return «leaseGrowth(store, command.request)»",
    bug: "command.request._tag === \"Grant\" ? detailBytes : 0",
    needs: ["store", "quota", "leases", "ephemeral keys"],
    test: {
      file: "test/services/key-value/Freeing.test.ts",
      name: "law: a store counts the keys that leases and transactions delete"
    }
  },
  {
    name: "listing-fails-at-damage",
    file: `${replica}/repair/retry.ts`,
    at: "«times === 0» ? work",
    bug: "true",
    needs: ["store", "damaged disk", "listings"],
    test: {
      file: "test/services/consensus/replica/Repair.slow.test.ts",
      name: "answers a listing that meets the damage after its read"
    }
  },
  {
    name: "received-state-is-deleted",
    file: `${replica}/snapshot/receiver.ts`,
    at: "«reply && onReply(reply._tag === \"SnapshotKept\")»",
    bug: "onReply(reply?._tag === \"SnapshotKept\")",
    needs: ["state: disk", "crash", "ambushes"],
    test: {
      file: "test/services/consensus/replica/disk/RepairCopies.slow.test.ts",
      name: "a member keeps a received state if it ends before it knows whether its journal names that state"
    }
  },
  {
    name: "removal-leaves-no-live-majority",
    file: `${replica}/interface.ts`,
    at: "«isAdministrable && options?.force !== true»",
    bug: "false",
    needs: ["members", "rash changes"]
  },
  {
    name: "dead-learner-is-promoted",
    file: "src/protocols/raft/Changes.ts",
    at: "«heard.has(id)» && (progressOf",
    bug: "true",
    needs: ["raft", "members", "kill"],
    test: {
      file: "test/services/consensus/replica/LiveMajority.slow.test.ts",
      name: "Raft does not promote a learner that has died after it caught up"
    }
  },
  {
    name: "blank-raft-member-greets-only-its-list",
    file: "src/protocols/raft/Admission.ts",
    at: "\"Heartbeat\" && «turnsTo(role, from)»",
    bug: "false",
    needs: ["raft", "members", "move", "blank disk"]
  },
  {
    name: "older-copy-is-not-admitted",
    file: "src/node/internal/identity/DiskCheck.ts",
    at: "&& «!this.onMissing(link.node, mark)»",
    bug: "false",
    needs: ["multi-paxos", "older copy"]
  },
  {
    name: "histories-mix",
    file: `${replica}/history/Separation.ts`,
    at: "if («configurations === undefined») return undefined",
    bug: "true",
    needs: ["members", "foreign history"]
  },
  {
    name: "state-is-newer-than-its-journal",
    file: `${replica}/disk/host.ts`,
    at: "«checkStamp(file, ledger.written, this.stamp?.())»",
    bug: "undefined",
    needs: ["state: disk", "older copy"],
    test: {
      file: "test/services/consensus/replica/disk/DiskMembers.live.test.ts",
      name: "the journal %s"
    }
  },
  {
    name: "rows-are-not-verified",
    file: `${replica}/disk/lmdb/tree.ts`,
    at: "if («value === undefined && checksum === undefined») return",
    bug: "true",
    needs: ["state: disk", "damaged disk"]
  },
  {
    name: "damage-is-not-reported",
    file: `${replica}/disk/host.ts`,
    at: "«void this.condemn(folder, error)»",
    bug: "undefined",
    needs: ["state: disk", "damaged disk"]
  },
  {
    name: "failed-transfer-stays-in-the-status",
    file: `${replica}/snapshot/receiver.ts`,
    at: "«failure.end()»",
    bug: "undefined",
    needs: ["store", "damaged disk"],
    test: {
      file: "test/services/consensus/replica/disk/RepairCopies.slow.test.ts",
      name: "the status names a failed transfer only until a state is installed, also if no command follows"
    }
  },
  {
    name: "result-without-encoding-fails",
    file: `${replica}/values/check.ts`,
    at: "«withoutEncoding(error.message, one) as R»",
    bug: "(() => { throw error })()",
    needs: ["machine", "failing commands"]
  },
  {
    name: "blank-member-misses-a-migration",
    file: `${replica}/upgrade/executor.ts`,
    at: "!initial.isFixed || «machine.migration !== undefined»",
    bug: "false",
    needs: ["machine", "state: disk", "upgrade", "migration", "blank disk"],
    test: {
      file: "test/services/consensus/replica/disk/MigrationCluster.live.test.ts",
      name: "a blank member without the migration joins a leader that has just run it"
    }
  },
  {
    name: "hold-of-pages-is-kept",
    file: `${replica}/snapshot/pagedImages.ts`,
    at: "Effect.ensuring(«Effect.sync(release)»)",
    bug: "Effect.void",
    needs: ["store", "state: pages"]
  },
  {
    name: "restart-overtakes-a-close",
    file: "src/node/ProtocolNode.ts",
    at: "«lifetimes.begin(open(shared, self, seed))»",
    bug: "open(shared, self, seed)",
    needs: ["state: disk", "crash", "slow disk"]
  },
  {
    name: "campaign-ends-at-a-refusal",
    file: "src/services/consensus/internal/shared-log/leadership.ts",
    at: "«Effect.andThen(report, Durations.sleep(pauseMillis))»",
    bug: "Effect.never",
    needs: ["shared-log", "log refusal"]
  },
  {
    name: "grants-are-not-followed-again",
    file: "src/services/lock/internal/client.ts",
    at: "«reason === \"Stopped\"» ? Effect.void",
    bug: "true",
    needs: ["locks", "short feeds", "few pending calls"],
    test: {
      file: "test/services/lock/LockNews.test.ts",
      name: "a node that has fallen behind follows the log again, also if its first reads of the state are refused"
    }
  },
  {
    name: "appends-while-reads-fail",
    file: "src/services/consensus/internal/shared-log/link.ts",
    at: "«reading.obstacleTo(message)»",
    bug: "undefined",
    needs: ["shared-log", "log refusal"],
    test: {
      file: "test/services/consensus/shared-log/Refusals.slow.test.ts",
      name: "a node that cannot read does not flood the log (%s)"
    }
  },
  {
    name: "ordinary-key-counts-as-a-claim",
    file: "src/server/routes/lockQueue.ts",
    at: "return «isClaim(entry, lease)» ? [claimOf",
    bug: "entry !== undefined",
    needs: ["http", "claims over HTTP", "neighbours", "no restore"]
  },
  {
    name: "claim-replaces-an-ordinary-key",
    file: "src/server/routes/lockQueue.ts",
    at: "compare: «[{ key, target: \"version\", value: 0 }]»",
    bug: "[{ key, target: \"lease\", is: \"!=\", value: lease }]",
    needs: ["http", "claims over HTTP", "neighbours", "no restore"]
  },
  {
    name: "write-replaces-a-claim",
    file: "src/server/http/server.ts",
    at: "«guardResults(guardClaims(options.store))»",
    bug: "guardResults(options.store)",
    needs: ["http", "claims over HTTP", "neighbours", "no restore"]
  },
  {
    name: "holder-misses-the-end-of-its-claim",
    file: "src/server/client/internal/locks.ts",
    at: "«Effect.raceFirst(lost, gone)»",
    bug: "lost",
    needs: ["http", "claims over HTTP", "neighbours", "no restore"]
  },
  {
    name: "candidate-gives-up",
    file: "src/server/client/internal/elections.ts",
    at: "if («!mayPass» ||",
    bug: "true",
    needs: ["http", "claims over HTTP", "stop all", "long outages", "no restore"]
  },
  {
    name: "lease-serves-any-token",
    file: "src/server/security/leaseAccess.ts",
    at: "if («owner === name») return undefined",
    bug: "true",
    needs: ["http", "claims over HTTP", "neighbours", "tokens", "no restore"]
  },
  {
    name: "reader-writes-an-empty-transaction",
    file: "src/server/routes/keys.ts",
    at: "if («needs.length === 0» &&",
    bug: "false",
    needs: ["http", "claims over HTTP", "neighbours", "tokens", "no restore"]
  },
  {
    name: "revoked-token-keeps-its-watch",
    file: "src/server/http/server.ts",
    at: "whilePermitted(«options», ",
    bug: "({})",
    needs: ["http", "tokens"]
  },
  {
    name: "name-of-a-lock-is-encoded-twice",
    file: "src/server/client/internal/locks.ts",
    at: "? Effect.succeed(«key»)",
    bug: "encodeURIComponent(key)",
    needs: ["http", "claims over HTTP", "neighbours", "no restore"]
  },
  {
    name: "unknown-parameter-is-ignored",
    file: "src/server/http/requestTerms.ts",
    at: "isWrite(method) ? «pair !== \"level=linearizable\"»",
    bug: "false",
    needs: ["http", "wrong requests"]
  },
  {
    name: "condition-is-ignored",
    file: "src/server/http/requestTerms.ts",
    at: "if («condition !== undefined»)",
    bug: "false",
    needs: ["http", "wrong requests"]
  },
  {
    name: "unknown-field-is-ignored",
    file: "src/server/http/refusals.ts",
    at: "«decode(value)»",
    bug: "decode(value, { onExcessProperty: what === \"comparison\" ? \"ignore\" : \"error\" })",
    needs: ["http", "wrong requests"]
  },
  {
    name: "base64-is-guessed",
    file: "src/server/http/refusals.ts",
    at: "«!isBase64(one.value)»",
    bug: "false",
    needs: ["http", "wrong requests"]
  },
  {
    name: "half-a-key-is-written",
    file: "src/server/http/refusals.ts",
    at: "«!one.key.isWellFormed()»",
    bug: "false",
    needs: ["http", "wrong requests"]
  },
  {
    name: "json-is-not-measured",
    file: "src/server/http/refusals.ts",
    at: "«parseJson(body)»",
    bug: "Result.try({ try: () => JSON.parse(body), catch: String })",
    needs: ["http", "wrong requests"]
  },
  {
    name: "stream-outlives-its-member",
    file: "src/server/freshness.ts",
    at: "«removal() ?? read»",
    bug: "Effect.orElseSucceed(replica.read((_, revision) => revision, { level: \"stale\" }), () => 0)",
    needs: ["http", "watches", "members", "removed member runs on"]
  },
  {
    name: "removed-member-stays-silent",
    file: "src/services/consensus/internal/replica/members/removal.ts",
    at: "() => «removedAt === undefined» ? undefined : sentence",
    bug: "true",
    needs: ["http", "members", "removed member runs on"]
  },
  {
    name: "members-with-other-stores-meet",
    file: "src/server/identity.ts",
    at: "if («other[option] !== undefined» &&",
    bug: "false",
    needs: ["http", "wrong store"]
  },
  {
    name: "former-owner-commits",
    file: "src/protocols/durable-actors/Rows.ts",
    at: "«batch.epoch !== partition.epoch»",
    bug: "false",
    needs: ["durable actors", "long faults"]
  },
  {
    // a side takes a new number each time that it gives up on the other, and when it sees a new number of the other
    name: "sessions-are-renewed-in-turn",
    file: `${actor}/remote/Peer.ts`,
    at: "new Tells(«this»)",
    bug: `host.isThreadLink ? this : Object.assign(this, {
      step: (request) => {
        if (request._tag === "Repeat") this.attend()
        if (request._tag === "Lose" && !this.isOpen) this.state = { ...this.state, own: this.state.own + 1 }
        Peer.prototype.step.call(this, request)
      },
      receive: (envelope) => {
        const [{ frame, session, to }, { own, theirs }] = [envelope, this.state]
        const plain = frame._tag === "Hello" ? { _tag: "Ready" } : frame
        const isNew = frame._tag !== "Over" && (to === 0 || to === own) && session !== this.heardIn
        if (isNew && theirs !== 0) Peer.prototype.step.call(this, { _tag: "Lose" })
        const isTaken = isNew || (to === 0 && session === theirs)
        Peer.prototype.receive.call(this, { ...envelope, frame: plain, to: isTaken ? this.state.own : to })
      }
    })`,
    needs: ["actors", "long faults"]
  },
  {
    name: "nested-group-ends-in-start-order",
    file: `${actor}/GroupLifecycle.ts`,
    at: "Effect.forEach(«children.toReversed()», end",
    bug: "children",
    needs: ["trees of supervisors"]
  },
  {
    name: "restart-waits-for-its-asker",
    file: `${actor}/stalls.ts`,
    at: "«cell.group?.addAwaited?.(cell, awaited)»",
    bug: "undefined",
    needs: ["trees of supervisors"]
  },
  {
    name: "pool-gives-up-unnoticed",
    file: `${actor}/GroupLifecycle.ts`,
    at: "if («cell.parent !== undefined») crash",
    bug: "false",
    needs: ["trees of supervisors"]
  },
  {
    name: "begun-request-has-not-run",
    file: `${actor}/CellImpl.ts`,
    at: "entry.mayHaveRun = «true»",
    bug: "false",
    needs: ["trees of supervisors"]
  },
  {
    name: "remote-tell-never-waits",
    file: `${actor}/remote/Peer.ts`,
    at: "«this.tells.offer(to, message)»",
    bug: "void this.tells.tell(to, message)",
    needs: ["actors", "floods"]
  },
  {
    name: "close-sends-nothing",
    file: `${actor}/remote/Remote.ts`,
    at: "«remote?.close» ?? Effect.void",
    bug: "remote && Effect.suspend(() => (remote.isClosed = true, remote.peers.clear(), interruptAll(remote.timers)))",
    needs: ["actors", "passing nodes"]
  },
  {
    name: "own-drop-is-silent",
    file: `${actor}/remote/Remote.ts`,
    at: "if («parcel === undefined») return",
    bug: "true",
    needs: ["actors", "small messages"]
  },
  {
    name: "router-is-only-local",
    file: `${actor}/remote/Arrivals.ts`,
    at: "«this.route(cell, written, origin, 0, written.bytes.length)»",
    bug:
      "cell.extras?.route ? [this.decode(cell, undefined, written, origin, 0, 0)] : this.route(cell, written, origin, 0, written.bytes.length)",
    needs: ["actors", "remote pools"]
  },
  {
    name: "router-chooses-unreachable-routees",
    file: `${actor}/Route.ts`,
    at: "|| «routee.isReachable»\n",
    bug: "true",
    needs: ["actors", "group routers", "partition"]
  },
  {
    name: "ref-is-new-in-each-message",
    file: `${actor}/SystemImpl.ts`,
    at: "«this.refs.get(text)»",
    bug: "undefined",
    needs: ["actors"]
  },
  {
    name: "declared-failure-changes",
    file: `${actor}/remote/outcomes.ts`,
    at: "&& «error.address.incarnation === incarnation»",
    bug: "true",
    needs: ["actors"]
  },
  {
    name: "trace-stops-at-the-border",
    file: `${actor}/remote/Peer.ts`,
    at: "Frame = «span === undefined»",
    bug: "true",
    needs: ["actors", "tracing"]
  },
  {
    name: "ref-prints-its-system",
    file: `${actor}/remote/addressCodec.ts`,
    at: "return «textOf(this.address)»",
    bug: "{ ...this }",
    needs: ["actors"]
  },
  {
    name: "backoff-resets-itself",
    file: `${actor}/Restarts.ts`,
    at: "    this.runningSince = «this.now()»",
    bug: "this.crashes.toArray().at(-1)",
    needs: ["actors", "lifetimes"]
  },
  {
    name: "expired-ask-keeps-its-place",
    file: `${actor}/Capacity.ts`,
    at: "if («ask.place !== \"held\"») return",
    bug: "true",
    needs: ["actors", "lifetimes"]
  },
  {
    name: "departed-node-is-polled",
    file: `${actor}/remote/Remote.ts`,
    at: "if («this.configured.has(peer.node)») return",
    bug: "this.configured.add(peer.node)",
    needs: ["actors", "passing nodes"]
  },
  {
    name: "registration-sends-the-whole-list",
    file: `${actor}/remote/Directory.ts`,
    at: "«this.add(key, ref, isListed)»",
    bug: `(this.add(key, ref, isListed), this.isThreadLink || this.system.receptionist.replay((other, one, _, from) => {
      if (other === key && from === undefined) this.waiting.set(one, { key, ref: one, isListed: true })
    }))`,
    needs: ["actors", "registrations"]
  },
  {
    name: "listing-exceeds-a-message",
    file: `${actor}/remote/Directory.ts`,
    at: "«Math.min(batchBytes, maxMessageBytes / 2)»",
    bug: "batchBytes",
    needs: ["actors", "registrations", "small messages"]
  },
  {
    name: "actors-stop-one-by-one",
    file: `${actor}/Lifecycle.ts`,
    at: "if («!isIndependent(youngest)»)",
    bug: "true",
    needs: ["actors", "lifetimes"]
  },
  // Synod has never had the following faults. They show that the judges of transactions and fences can fail.
  {
    name: "reading-part-takes-no-lock",
    file: "src/durable/actors/internal/transactions/chain/ChainItem.ts",
    at: "return «{ writes, sends: [send], apply: () => ledgers.of(epoch).follow(lock) }»",
    bug:
      "{ writes: hasWrites ? writes : [{ ...lock.row, value: undefined }], sends: [send], apply: () => hasWrites && ledgers.of(epoch).follow(lock) }",
    design: { foreignWrites: "never", isRepeated: false },
    feature: "transactions",
    law: "transactions and calls are strictly serializable"
  },
  {
    name: "committed-part-is-dropped",
    file: "src/protocols/transactions/Transactions.ts",
    at: "return «isCommitted» ? {",
    bug: "false",
    feature: "transactions",
    law: "a committed step stays"
  },
  {
    name: "aborted-part-is-applied",
    file: "src/protocols/transactions/Transactions.ts",
    at: "isCommitted: «result._tag === \"Committed\"»",
    bug: "true",
    feature: "transactions",
    law: "all parts commit or none"
  },
  {
    name: "failure-is-told-as-a-commit",
    file: "src/durable/actors/internal/transactions/Starts.ts",
    at: "const message = «result._tag === \"Committed\"»",
    bug: "true",
    feature: "transactions",
    law: "an outcome is the right one"
  },
  {
    name: "reserve-stays",
    file: "src/durable/actors/internal/transactions/chain/Chain.ts",
    at: "...«draft.hasReserve» ?",
    bug: "false",
    feature: "transactions",
    law: "work ends"
  },
  {
    name: "refused-part-waits-for-room",
    file: "src/durable/actors/internal/transactions/chain/ChainItem.ts",
    at: "if («!this.epoch.isNext(this.delivery)»)",
    bug: "reason === \"Full\" || !this.epoch.isNext(this.delivery)",
    feature: "transactions",
    disturbance: "full store",
    law: "a full store holds no lock"
  },
  {
    name: "voter-drops-a-committed-step",
    file: "src/durable/actors/internal/transactions/one-commit/Locks.ts",
    at: "() => this.end(lock, «isCommitted»))",
    bug: "false",
    feature: "transactions"
  },
  {
    name: "orphaned-lock-is-dropped",
    file: "src/durable/actors/internal/transactions/one-commit/Locks.ts",
    at: "if («proof.length === 0»)",
    bug: "true",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "orphaned-lock-is-applied",
    file: "src/durable/actors/internal/transactions/one-commit/Locks.ts",
    at: "=> «isSame(value, values[i])»",
    bug: "true",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "next-owner-forgets-the-remainder",
    file: "src/durable/actors/internal/transactions/one-commit/Locks.ts",
    at: "this.end(lock, «true»)",
    bug: "false",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "lost-decision-is-repeated",
    file: "src/durable/actors/internal/transactions/one-commit/Coordinator.ts",
    at: "Protocol.onReceipt(fence, «ending»)",
    bug: "undefined",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "voter-reads-a-lagging-replica",
    file: "src/durable/actors/internal/transactions/one-commit/receipts.ts",
    at: "«epoch.env.store.readsLatest === true» ?",
    bug: "true",
    design: { foreignWrites: "always", reads: "lagging", isRepeated: false },
    feature: "transactions"
  },
  {
    name: "vote-precedes-earlier-steps",
    file: "src/durable/actors/internal/step/prepared.ts",
    at: "epoch.whenDurable(«memory.ticket», ",
    bug: "0",
    feature: "transactions"
  },
  {
    name: "voter-goes-on",
    file: "src/durable/actors/internal/transactions/one-commit/Locks.ts",
    at: "epoch.prepared.add(«lock.actor», ",
    bug: "lock.writes.length === 0 ? lock.id : lock.actor",
    feature: "transactions"
  },
  {
    name: "next-epoch-decides",
    file: "src/durable/actors/internal/transactions/one-commit/Participant.ts",
    at: "«request.epoch !== epoch.epoch»",
    bug: "false",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "unconfirmed-read-counts",
    file: "src/durable/actors/internal/transactions/one-commit/receipts.ts",
    at: "«epoch.step({ onCommitted })»",
    bug: "onCommitted()",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "key-is-free-during-an-attempt",
    file: "src/durable/actors/internal/transactions/Transactions.ts",
    at: "return «coordinator.run(new CalledTransaction(client, parts, site))»",
    bug: "coordinator.run(new CalledTransaction(client, parts, { ...site, release: () => {} })), releaseRow()",
    feature: "transactions"
  },
  {
    name: "vote-outlasts-its-epoch",
    file: "src/durable/actors/internal/transactions/one-commit/VotingItem.ts",
    at: "this.decide(draft, «request», answer)",
    bug:
      "{ ...request, votes: request.votes.map((one) => ({ ...one, epoch: epoch.env.driver.state.routes[one.partition].epoch })) }",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "vote-is-no-fence",
    file: "src/durable/actors/internal/transactions/one-commit/Coordinator.ts",
    at: "attempt.votes = «votes»",
    bug: "votes.map((one) => Object.assign(one, { epoch: driver.state.routes[one.partition].epoch }))",
    feature: "transactions",
    disturbance: "crash"
  },
  {
    name: "next-owner-forgets-the-fences",
    file: "src/durable/actors/internal/fences/Fences.ts",
    at: "=> «key.startsWith(fencePrefix)»",
    bug: "false",
    feature: "fences",
    law: "a step agrees with the model"
  },
  // These are faults that the engine of workflows could have.
  {
    name: "signal-takes-no-turn",
    file: "src/durable/workflows/internal/run/operations.ts",
    at: "given.name)\n  const turn = «run.turnOf(scene, instance)»",
    bug: "null",
    feature: "workflows"
  },
  {
    name: "activities-share-their-keys",
    file: "src/durable/workflows/internal/run/calls.ts",
    at: "({ name: `${actorKey}/${incarnation}/${«name»}/",
    bug: "\"\"",
    feature: "workflows"
  },
  {
    name: "each-run-has-new-keys",
    file: "src/durable/workflows/internal/run/calls.ts",
    at: "const { history, setup: { incarnation, link, origin: { actorKey, epoch, job }, place } } = «run»",
    bug: "{ ...run, setup: { ...run.setup, incarnation: String(run.setup.link.run) } }",
    feature: "workflows"
  },
  {
    name: "once-has-a-key-for-each-attempt",
    file: "src/durable/actors/internal/calls/fromWork.ts",
    at: "text = name && `${«origin.workName»}",
    bug: "origin.workName + (origin.plantedAttempt ??= origin.epoch.env.unique())",
    scenario: "mistakes",
    law: "once has one effect and one answer"
  },
  {
    name: "each-attempt-has-one-key",
    file: "src/durable/actors/internal/calls/fromWork.ts",
    at: "key === undefined ? «job?.uniqueName?.()» :",
    bug: "\"each\"",
    scenario: "mistakes",
    law: "eachAttempt has one effect for each answered call"
  },
  {
    name: "abandoned-run-compensates",
    file: "src/durable/workflows/internal/run/Body.ts",
    at: "«abandon(instance)»\n  }",
    bug: "void Effect.runFork(Scope.close(instance.scope, Exit.failCause(interruption)))",
    feature: "workflows"
  },
  {
    name: "rest-ignores-newer-entries",
    file: "src/durable/workflows/internal/execution/handlers.ts",
    at: "if («state.length !== seen») return false",
    bug: "false",
    feature: "workflows"
  },
  {
    name: "former-run-may-write",
    file: "src/durable/workflows/internal/execution/handlers.ts",
    at: "if («state.run !== run») return null\n  if (number <= state.write)",
    bug: "(state.write = state.run === run ? state.write : 0, false)",
    feature: "workflows"
  },
  {
    name: "result-that-went-ahead-is-not-stored",
    file: "src/durable/workflows/internal/run/Link.ts",
    at: "this.history.anticipate(entry)\n    this.add(«entry»,",
    bug: "{ ...entry, kind: \"cut\" }",
    feature: "workflows"
  },
  {
    name: "ending-is-not-stored",
    file: "src/durable/workflows/internal/run/Body.ts",
    at: "«isSuccess(value)» ? Effect.void",
    bug: "true",
    feature: "workflows"
  },
  {
    name: "interruption-forgets-begun-activities",
    file: "src/durable/workflows/internal/run/History.ts",
    at: "awaitsActivities: «number === 1»",
    bug: "false",
    feature: "workflows"
  },
  {
    name: "arrival-wakes-nobody",
    file: "src/durable/workflows/internal/execution/Step.ts",
    at: "if («this.awaits(key)») this.wake()",
    bug: "this.state.job !== 0 && this.awaits(key)",
    feature: "workflows"
  },
  {
    name: "finished-execution-keeps-its-timers",
    file: "src/durable/workflows/internal/execution/Step.ts",
    at: "«self.cancel(timerName(hash))»",
    bug: "undefined",
    feature: "workflows"
  },
  {
    name: "permits-ignore-their-limit",
    file: "src/durable/workflows/internal/permits/handlers.ts",
    at: "?? Infinity) - «held»",
    bug: "held - 1",
    feature: "workflows"
  },
  {
    name: "last-execution-gets-the-permit",
    file: "src/durable/workflows/internal/permits/handlers.ts",
    at: "backlog.set(«tickets», {",
    bug: "1_000 - tickets",
    feature: "workflows"
  },
  {
    name: "ended-execution-keeps-its-grant",
    file: "src/durable/workflows/internal/permits/handlers.ts",
    at: "«self.send(Execution, keeperOf(workflow), new Release({ execution: self.id, claim }))»",
    bug: "undefined",
    feature: "workflows"
  },
  {
    name: "lease-never-ends",
    file: "src/durable/workflows/internal/queues/Step.ts",
    at: "status: \"leased\" }, «this.settings.lease»)",
    bug: "86_400_000",
    feature: "workflows",
    disturbance: "crash"
  },
  {
    name: "failing-item-tells-nobody",
    file: "src/durable/workflows/internal/queues/Step.ts",
    at: "if («waiter !== null»)",
    bug: "false",
    feature: "workflows"
  },
  {
    name: "replay-offers-a-second-item",
    file: "src/durable/workflows/internal/queues/Step.ts",
    at: "const known = «yield* this.load(key, true)»\n      if (known !== undefined && !(reopens",
    bug: "undefined",
    feature: "workflows"
  },
  {
    name: "known-range-misses-a-new-row",
    file: "src/durable/actors/internal/collections/KnownRanges.ts",
    at: "range.write(key, «value !== undefined»)",
    bug: "value !== undefined && range.removals < 5",
    scenario: "queues"
  },
  {
    name: "item-taken-ahead-goes-to-two-workers",
    file: "src/durable/workflows/internal/queues/Loop.ts",
    at: "«this.open.shift()»",
    bug: "this.open[0]?.next ? this.open[0] : this.open.shift()",
    scenario: "queues"
  },
  {
    name: "restart-reuses-its-item",
    file: "src/durable/workflows/internal/queues/offers.ts",
    at: "incarnation, «history.repairs»)",
    bug: "0",
    feature: "workflows"
  },
  {
    name: "retry-takes-no-token",
    file: "src/durable/workflows/internal/rate-limits/store.ts",
    at: "messageOf(`${«scene?.within?.key ?? \"\"»}",
    bug: "\"\"",
    feature: "workflows"
  },
  {
    name: "retry-repeats-no-activity",
    file: "src/durable/workflows/internal/execution/repairs.ts",
    at: "of «message.replaced») history",
    bug: "message.replaced.filter(({ entry }) => !message.needsAttention || entry.aside?.kind !== \"activity\")",
    feature: "workflows"
  },
  {
    name: "failed-compensation-expires",
    file: "src/durable/workflows/internal/execution/Step.ts",
    at: "else if («this.state.needsAttention !== true»)",
    bug: "true",
    feature: "workflows"
  },
  {
    name: "dismissed-execution-never-expires",
    file: "src/durable/workflows/internal/execution/repairs.ts",
    at: "«step.expireAfter(step.circumstances.settings.retention)»",
    bug: "undefined",
    feature: "workflows"
  },
  {
    name: "restart-keeps-the-keys-of-undone-calls",
    file: "src/durable/workflows/internal/operations/restart.ts",
    at: "number: «number + 1»",
    bug: "number",
    feature: "workflows"
  },
  {
    name: "started-execution-expires-with-its-early-signals",
    file: "src/durable/workflows/internal/execution/handlers.ts",
    at: "if («status === \"early\"» || otherId !== undefined) self.cancel",
    bug: "false",
    feature: "workflows"
  },
  {
    name: "keys-outlast-the-retention",
    file: "src/durable/workflows/internal/execution/handlers.ts",
    at: "step.set({ incarnation: «`${circumstances.now}/${env.unique()}${countedSuffix}`» })",
    bug: "`first${countedSuffix}`",
    feature: "workflows"
  },
  {
    name: "parent-ends-a-shared-child",
    file: "src/durable/workflows/internal/execution/handlers.ts",
    at: "if («parent === undefined») return false",
    bug: "true",
    feature: "workflows"
  },
  {
    name: "repeated-write-is-stored-again",
    file: "src/durable/workflows/internal/execution/handlers.ts",
    at: "if («number <= state.write») return",
    bug: "false",
    feature: "workflows"
  },
  {
    name: "operators-signal-is-not-sent",
    file: "src/durable/workflows/internal/operations/signals.ts",
    at: "const refusal = «yield* ask(stored, new Signal({ name, exit }))»",
    bug: "null",
    feature: "workflows"
  },
  {
    name: "repeated-batch-of-elements",
    file: "src/durable/actors/internal/jobs/LeasedElements.ts",
    at: "this, «inheritedPosition(job.epoch, job) ?? after»)",
    bug: "after",
    scenario: "streams",
    law: "elements come in order, each once"
  },
  {
    name: "ended-attempt-keeps-its-elements",
    file: "src/durable/actors/internal/jobs/Intake.ts",
    at: "&& «producer.isCurrent()»",
    bug: "true",
    scenario: "streams",
    law: "attempts do not mix"
  },
  {
    name: "waiting-element-passes-a-cancellation",
    file: "src/durable/actors/internal/jobs/Intake.ts",
    at: "if («this.intake.isOpen») return undefined",
    bug: "true",
    scenario: "streams",
    law: "no element follows a cancellation"
  },
  {
    name: "dead-gateway-keeps-its-entries",
    file: "src/durable/actors/internal/presence/Roster.ts",
    at: "if («now - group.polledAt < groupMillis») continue",
    bug: "true",
    scenario: "presence",
    law: "presence shows exactly who is there"
  },
  {
    name: "new-owner-empties-the-room",
    file: "src/durable/actors/internal/presence/Roster.ts",
    at: "return «this.epoch.env.tasks.now() >= this.epoch.openedAt + settleMillis»",
    bug: "true",
    scenario: "presence",
    law: "who stays is listed without a break"
  },
  {
    name: "reconnected-client-keeps-a-ghost",
    file: "src/durable/gateway/internal/client/Attendance.ts",
    at: "if («update.isComplete») {",
    bug: "false",
    scenario: "presence",
    law: "presence shows exactly who is there"
  },
  {
    name: "gateway-forgets-entries-at-a-move",
    file: "src/durable/gateway/internal/presence/Others.ts",
    at: "if («isSettled») {",
    bug: "true",
    scenario: "presence",
    law: "who stays is listed without a break"
  },
  {
    name: "renewed-token-ends-the-entry",
    file: "src/durable/gateway/internal/presence/Rooms.ts",
    at: "if («seat.graceMillis === 0») remove()",
    bug: "true",
    scenario: "presence",
    law: "who stays is listed without a break"
  },
  {
    name: "gateway-ignores-a-recheck",
    file: "src/durable/gateway/internal/server/Follower.ts",
    at: "return «this.doubt.count > this.confirmed»",
    bug: "false",
    scenario: "presence",
    law: "a removed user's streams end"
  },
  {
    name: "recheck-waits-for-the-next-poll",
    file: "src/durable/actors/internal/rechecks/Ring.ts",
    at: "for (const gateway of «this.polls.keys()») this.release(gateway)",
    bug: "[]",
    scenario: "presence",
    law: "a removed user's streams end"
  },
  {
    name: "lost-recheck-leaves-access-open",
    file: "src/durable/gateway/internal/links/Pump.ts",
    at: "if («this.isReviewing» || this.follower.dueAt",
    bug: "true",
    scenario: "presence",
    law: "a removed user gets nothing new"
  },
  {
    name: "recheck-ends-the-streams-of-all",
    file: "src/durable/gateway/internal/server/Follower.ts",
    at: "this.confirmed ? «this.check()» : Effect.void",
    bug: "Effect.fail({ _tag: 'GatewayRefused', reason: 'Forbidden', detail: '' })",
    scenario: "presence",
    law: "a page's stream lasts"
  },
  {
    name: "apply-opens-all-events",
    file: "src/durable/gateway/internal/server/Server.ts",
    at: "if («exposed?.event» === undefined) return notExposed",
    bug: "exposed?.appliedEvent",
    scenario: "presence",
    law: "a watcher gets no event from before its view"
  },
  {
    name: "watcher-gets-earlier-events",
    file: "src/durable/gateway/internal/feeds/readers.ts",
    at: "eventReader(feed, «position = view.number»)",
    bug: "position",
    scenario: "presence",
    law: "a watcher gets no event from before its view"
  },
  {
    name: "batch-removed-before-its-commit",
    file: "src/durable/inbox/internal/relay.ts",
    at: "return «{ batch, unhandled }»",
    bug: "(yield* table.remove(batch), { batch, unhandled })",
    scenario: "inbox",
    law: "a committed row takes effect once"
  },
  {
    name: "relay-forgets-its-listed-rows",
    file: "src/durable/inbox/internal/relay.ts",
    at: "if («listed.length > 0» && ",
    bug: "false",
    scenario: "inbox",
    law: "a committed row takes effect once"
  },
  {
    name: "paused-store-takes-rows",
    file: "src/durable/inbox/internal/relay.ts",
    at: "«epoch.pauses.holdsAll» ||",
    bug: "false",
    scenario: "inbox",
    law: "a paused store takes no rows"
  },
  {
    name: "receipt-outside-of-the-transaction",
    file: "src/durable/inbox/internal/receipts.ts",
    at: "= «table.transaction(body, isolation)»",
    bug: "body",
    scenario: "inbox",
    law: "work changes the tables once"
  },
  {
    name: "replaced-attempt-changes-the-tables",
    file: "src/durable/inbox/internal/receipts.ts",
    at: "if («!(yield* ofStore(running.isCurrent))»)",
    bug: "false",
    scenario: "inbox",
    law: "work changes the tables once"
  },
  {
    name: "sweep-deletes-receipts-of-open-jobs",
    file: "src/durable/inbox/internal/work.ts",
    at: "Effect.succeed(«!jobs.has(work.key)»)",
    bug: "true",
    scenario: "inbox",
    law: "a receipt stays while its work can run"
  },
  {
    name: "stale-read-of-the-work",
    file: "src/durable/inbox/internal/work.ts",
    at: "Effect.andThen(«Effect.suspend(() => store.coordinate([], []))», read)",
    bug: "Effect.void",
    scenario: "inbox",
    law: "work changes the tables once"
  },
  {
    name: "description-overtakes-its-start",
    file: "src/durable/workflows/internal/operations/stored.ts",
    at: "if («!hadInbox»)",
    bug: "true",
    scenario: "inbox",
    law: "a committed execution exists"
  },
  {
    name: "interruption-overtakes-its-start",
    file: "src/durable/workflows/internal/client.ts",
    at: "if («!isInDoubt(answer)»)",
    bug: "true",
    scenario: "inbox",
    law: "work changes the tables once"
  },
  {
    name: "key-keeps-its-waiting-job",
    file: "src/durable/tasks/internal/steps.ts",
    at: "if («slot === undefined || !shard.isRunning(slot)»)",
    bug: "slot === undefined",
    scenario: "tasks",
    law: "a replaced task does not begin"
  },
  {
    name: "followed-task-is-retried",
    file: "src/durable/tasks/internal/Shard.ts",
    at: "return «task.key !== \"\"» && (yield* this.stored(idOf(task)))",
    bug: "false",
    scenario: "tasks",
    law: "a replaced task does not begin"
  },
  {
    name: "task-call-overtakes-the-inbox",
    file: "src/durable/tasks/internal/calls.ts",
    at: "«deliverWaiting(node, type.name, shardOfKeys(keys), { lane: laneOf(keys) })»,",
    bug: "Effect.void",
    scenario: "tasks",
    law: "describe and cancel see each committed addition"
  },
  {
    name: "miss-ignores-other-serial-keys",
    file: "src/durable/tasks/internal/serialKeys.ts",
    at: "«ranges.length === 0» ? []",
    bug: "true",
    scenario: "tasks",
    law: "a call that lacks the serial key is refused"
  },
  {
    name: "failing-task-frees-its-serial-key",
    file: "src/durable/tasks/internal/scheduling.ts",
    at: "if («hasLane(head)») shard.rows.held.set",
    bug: "false",
    scenario: "tasks",
    law: "a serial key keeps its order"
  },
  {
    name: "serial-key-takes-its-last-task",
    file: "src/durable/tasks/internal/Shard.ts",
    at: "parked.range(«{ prefix: [laneOf(task)], limit: 1 }»)",
    bug: "{ prefix: [laneOf(task)], limit: 1, reverse: true }",
    scenario: "tasks",
    law: "a serial key keeps its order"
  },
  {
    name: "serial-key-has-no-local-lock",
    file: "src/durable/tasks/internal/attempt.ts",
    at: "if («earlier !== undefined»)",
    bug: "false",
    scenario: "tasks",
    law: "a serial key runs one task at a time"
  },
  {
    name: "cancellation-frees-the-serial-key",
    file: "src/durable/tasks/internal/steps.ts",
    at: "job !== undefined && «isUnderWay(job, slot)»)",
    bug: "false",
    scenario: "tasks",
    law: "a serial key runs one task at a time"
  },
  {
    name: "cancellation-keeps-the-stored-task",
    file: "src/durable/tasks/internal/steps.ts",
    at: "cancelRest(shard, task, «yield* shard.drop(task)»)",
    bug: "(yield* shard.stored(idOf(task))) !== undefined",
    scenario: "tasks",
    law: "a cancelled task does not begin"
  },
  {
    name: "cancellation-spares-a-running-task",
    file: "src/durable/tasks/internal/steps.ts",
    at: "«shard.cancelJob(task)»\n  if (slot !== undefined) yield* vacate(shard, slot, isReporting ||",
    bug: "_tag === \"running\" || shard.cancelJob(task)",
    scenario: "tasks",
    law: "a cancellation interrupts its task"
  },
  {
    name: "at-most-once-forgets-its-beginning",
    file: "src/durable/tasks/internal/steps.ts",
    at: "if («slot.hasBegun && !attempt.isFirst»)",
    bug: "false",
    scenario: "tasks",
    law: "at most once begins once"
  },
  {
    name: "waiting-task-has-no-mark",
    file: "src/durable/actors/internal/jobs/Jobs.ts",
    at: "«this.marks.push(markOf(job))»",
    bug: "undefined",
    scenario: "tasks",
    law: "each call of a task takes effect once"
  },
  {
    name: "retries-take-the-whole-window",
    file: "src/durable/tasks/internal/scheduling.ts",
    at: "if («running.length < most && fits»)",
    bug: "true",
    scenario: "tasks",
    law: "healthy work is not held up"
  },
  {
    name: "retried-letter-gets-a-new-number",
    file: "src/durable/tasks/internal/scheduling.ts",
    at: "const task = «{ ...head, run: job.row.job }»",
    bug: `job.lastError === undefined || isHeldUp(job) ? { ...head, run: job.row.job } : (({ type }, seq) => {
      const run = new shard.task.messages.Run({ ...type.read("message", job.row.job, undefined), seq })
      return { ...head, seq, run: type.write("message", run._tag, run) }
    })(shard.draft.actor, ++shard.seq)`,
    scenario: "tasks",
    law: "a retried dead letter keeps its place"
  },
  {
    name: "cron-replaces-a-running-attempt",
    file: "src/durable/actors/internal/cronTask.ts",
    at: "if («earlier !== undefined»)",
    bug: "false",
    scenario: "tasks",
    law: "runs of a cron task do not overlap"
  },
  {
    name: "cut-off-host-keeps-its-activations",
    file: "src/virtual/internal/Host.ts",
    at: "for (const tenure of serving) «tenure.lose(cutoff)»",
    bug: "undefined",
    scenario: "virtual",
    law: "an id has one activation at a time"
  },
  {
    name: "frozen-activation-writes",
    file: "src/services/internal/heldLocks.ts",
    at: "«lease !== undefined») found.push(lease)",
    bug: "false",
    scenario: "virtual",
    law: "late writes are fenced"
  },
  {
    name: "message-overtakes-those-at-the-gate",
    file: "src/virtual/internal/Gate.ts",
    at: "const { entry, isStashed, resume } = «queue.shift()!»",
    bug: "queue.take((held) => held === queue.toArray().at(-1))",
    scenario: "virtual",
    law: "the messages of a sender keep their order"
  },
  {
    name: "moved-sender-overtakes-itself",
    file: "src/virtual/internal/Barrier.ts",
    at: "«this.next.set(key, run)»",
    bug: "run()",
    scenario: "virtual",
    law: "the messages of a sender keep their order"
  },
  {
    name: "move-does-not-wait-for-senders",
    file: "src/virtual/internal/Tenure.ts",
    at: "this.site.onWait()\n    «this.askSenders()»",
    bug: "(this.askSenders(), this.phase === \"closing\" && this.seal())",
    scenario: "virtual",
    law: "no message is lost"
  },
  {
    name: "stop-does-not-wait-for-sent-messages",
    file: "src/virtual/internal/stop.ts",
    at: "«barrier.after(\"stop\", () => resume(Effect.void))»",
    bug: "resume(Effect.void)",
    scenario: "virtual",
    law: "no message is lost"
  },
  {
    name: "last-vote-is-ignored",
    file: "src/virtual/internal/Host.ts",
    at: "«this.lastVoteAt === undefined ? 1 : outageStretch»",
    bug: "1",
    scenario: "virtual",
    law: "only a fault ends a lease"
  },
  {
    name: "new-host-serves-before-it-is-connected",
    file: "src/durable/actors/internal/hosts/Peers.ts",
    at: "rank === 0 ? «this.missing.length === 0»",
    bug: "true",
    scenario: "virtual",
    law: "ids move once the new node is ready"
  },
  {
    name: "one-host-gets-all-partitions",
    file: "src/protocols/placement/Placement.ts",
    at: "+ «hash(nodeOf(id), partition)»",
    bug: "hash(nodeOf(id))",
    scenario: "virtual",
    law: "a join moves about 1/n of the ids"
  }
]

/** Returns the source with a bug, which `globalThis.plantedBugs` switches on. Throws if its place is not unique. */
export const planted = (source, { at, bug, file, name }) => {
  const [before, fix, after] = at.split(/[«»]/)
  const parts = source.split(before + fix + after)
  if (parts.length !== 2) throw new Error(`${name}: ${file} has its place ${parts.length - 1} times`)
  // a call, because a parenthesis at the start of a line would continue the line before it
  return parts.join(`${before}globalThis.identity(globalThis.plantedBugs.has("${name}") ? (${bug}) : (${fix}))${after}`)
}
