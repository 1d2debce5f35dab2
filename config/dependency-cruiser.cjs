/**
 * The rules for imports: which folder of src (a "room") and which feature may import which others, what pure rooms must
 * not import, and which files may use the internals of fibers. `scripts/architecture.test.mjs` tests each rule.
 */

/** The rooms that each room may import, besides itself. If a may import b, and b may import c, then a may import c. */
const ground = ["core"]
const judged = [...ground, "lab/consistency"]
const modelled = [...judged, "protocols", "lab/model"]
const searched = [...modelled, "lab/simulation", "lab/checker"]
const grounded = [...ground, "fibers", "time"]
const shell = [...grounded, "postgres", "protocols", "network", "actor", "storage"]
const driven = [...shell, "node", "services/internal"]
const replicated = [...driven, "services/consensus"]
const services = ["key-value", "commit", "lock", "detector", "algorithms", "effect-cluster"]
  .map((name) => `services/${name}`)
const served = [...replicated, ...services]
const clustered = [...served, "cluster", "virtual"]
const durable = [...clustered, "durable/actors", "durable/tasks", "durable/workflows", "durable/inbox"]
const told = [...durable, ...searched, "lab/explorer", "lab/story"]
const tested = ["lab/testing", "lab/benchmark", "lab/workloads"]

/** The rooms in the order of docs/internals/architecture.md. */
const rooms = {
  core: [],
  fibers: ground,
  time: [...ground, "fibers"],
  postgres: grounded,
  protocols: ground,
  network: [...grounded, "postgres"],
  actor: [...grounded, "postgres", "protocols", "network"],
  storage: grounded,
  node: shell,
  "services/internal": [...shell, "node"],
  "services/consensus": driven,
  ...Object.fromEntries(services.map((room) => [room, replicated])),
  cluster: served,
  virtual: driven,
  "durable/actors": clustered,
  "durable/tasks": [...clustered, "durable/actors"],
  "durable/workflows": [...clustered, "durable/actors"],
  "durable/inbox": durable,
  "durable/gateway": [...clustered, "durable/actors"],
  "lab/consistency": ground,
  "lab/model": modelled,
  "lab/simulation": modelled,
  "lab/checker": modelled,
  "lab/catalogue": searched,
  "lab/explorer": [...served, ...searched],
  "lab/story": told,
  "lab/testing": told,
  "lab/benchmark": [...told, "lab/testing"],
  "lab/workloads": [...told, "lab/testing", "lab/benchmark"],
  "lab/applications": [...told, ...tested],
  server: [...served, "cluster"],
  cli: [...told, "durable/gateway", "lab/catalogue", ...tested, "lab/applications", "server"]
}

const order = Object.keys(rooms)
for (const [room, allowed] of Object.entries(rooms)) {
  const later = allowed.find((other) => order.indexOf(other) > order.indexOf(room))
  if (later !== undefined) throw new Error(`src/${room} must not import src/${later}, which comes after it.`)
}

/** Parts of a room that must stay light, such as those that browsers load, and all that they may import from src. */
const lightParts = {
  "actor/declare": ["fibers", "time", "network/codec/tree"],
  "network/codec": grounded,
  "cluster/contract": grounded,
  "cluster/inspector": [...grounded, "cluster/contract"],
  "server/client": [...grounded, "cluster/contract"]
}

/** The folders below the features of durable actors. Each may import those before it, so none imports a feature. */
const durableCore = [
  "rows",
  "stores",
  "runtime",
  "hosts",
  "schemas",
  "journal",
  "partition",
  "step",
  "activation",
  "calls"
]
const onCore = (...others) => [...durableCore, ...others]

/** The parts in the `internal` folder of a room, and the other parts that each may import. */
const features = {
  "durable/actors": {
    ...Object.fromEntries(durableCore.map((folder, index) => [folder, durableCore.slice(0, index)])),
    keys: onCore(),
    fences: onCore(),
    presence: onCore(),
    rechecks: onCore(),
    quarantine: onCore(),
    "kept-states": onCore(),
    collections: onCore("kept-states"),
    passes: onCore("collections"),
    indexes: onCore("collections", "passes"),
    reminders: onCore("collections"),
    events: onCore("collections", "passes", "reminders"),
    jobs: onCore("keys", "quarantine"),
    results: onCore("jobs", "reminders", "order"),
    order: onCore("reminders"),
    "dead-letters": onCore("jobs", "order"),
    transactions: onCore("keys", "quarantine"),
    deploys: onCore("collections", "jobs", "passes", "reminders"),
    operations: onCore(
      "deploys",
      "events",
      "indexes",
      "jobs",
      "kept-states",
      "keys",
      "order",
      "reminders",
      "transactions"
    ),
    admin: onCore("operations"),
    "actor-node": onCore("admin")
  },
  "services/consensus": { replica: [], timelines: [], "shared-log": ["replica"] },
  "services/algorithms": { bulk: [], sort: ["bulk"], graph: ["bulk"] },
  network: {
    channels: [],
    memory: ["channels"],
    threads: ["channels"],
    tcp: ["channels"],
    brokers: ["channels", "tcp"],
    bulk: [],
    faults: []
  },
  cli: {
    arguments: [],
    process: [],
    output: ["process"],
    models: ["arguments"],
    admin: ["arguments", "output", "process"],
    actors: ["admin", "arguments", "output", "process"],
    node: ["admin", "process"],
    check: ["arguments", "models", "output", "process"],
    explore: ["process"],
    simulate: ["arguments", "models", "output"],
    demo: ["arguments", "models", "process"],
    sort: ["output", "process"],
    graph: ["process"]
  }
}

/** The internal files that other rooms may import: the start of their path, and of the paths of those importers. */
const shared = {
  "core/internal/": [""],
  "actor/declare/internal/": [
    "cli/internal/actors/changes",
    "services/consensus/ReplicatedStateMachine",
    "durable/",
    "lab/applications/",
    "lab/testing/DurableActorTest",
    "virtual/"
  ],
  "actor/internal/untestedEffect": [""],
  "actor/internal/(?!untestedEffect)": [
    "lab/(testing|applications)/",
    "lab/workloads/internal/actors/",
    "lab/story/values",
    "services/(effect-cluster|detector|lock)/internal/",
    "services/(internal/heldLocks|consensus/internal/replica/interface)",
    "cluster/internal/node",
    "node/ProtocolNode",
    "virtual/",
    "durable/"
  ],
  "network/internal/(channels/|config|tls|version)": ["actor/", "node/", "services/", "durable/", "lab/testing/"],
  "network/internal/tcp/(Admission|encryption)": ["cluster/", "durable/"],
  "network/internal/(faults/links|memory/|tcp/(outbound|sockets|tcp))": ["lab/testing/"],
  "protocols/two-phase-commit/internal/(epochs|following|recovery)": [
    "services/commit/internal/",
    "lab/catalogue/checked/"
  ],
  "node/internal/identity/": [
    "services/(consensus/internal/replica|commit/internal)/",
    "services/consensus/ReplicatedStateMachine",
    "cluster/internal/(pastData|replicaHealth|rivalry|rivals)",
    "server/(identity|routes/streams)",
    "lab/testing/internal/nodes/"
  ],
  "node/internal/HaltListener": ["cluster/"],
  "node/internal/Problems": ["cluster/", "services/"],
  "node/internal/(?!identity/|HaltListener|Problems)": [
    "services/(consensus/internal/replica|key-value/internal)/",
    "services/commit/internal/formerLayer",
    "lab/testing/internal/(actors/|Globals)"
  ],
  "storage/internal/": [
    "services/(consensus/internal/replica|key-value/internal|algorithms/internal/sort)/",
    "durable/actors/internal/stores/",
    "cluster/internal/(storeFolder|oneFolder|unfinishedRestore|fullLog|backup/files|settings/(ban|project))",
    "cli/internal/admin/",
    "lab/testing/internal/Globals"
  ],
  "services/(consensus/internal/replica|key-value/internal)/": [
    "cluster/",
    "services/",
    "durable/actors/(internal/stores/|DiskActorStore)",
    "server/",
    "cli/internal/admin/",
    "lab/testing/internal/(states/|Globals)"
  ],
  "services/consensus/internal/timelines/": ["cluster/", "durable/actors/internal/hosts/"],
  "services/effect-cluster/internal/(entityActor|occupancy)": ["durable/actors/ActorEntity"],
  "services/internal/": ["services/", "cluster/", "virtual/", "durable/"],
  "virtual/internal/(start|types)": ["durable/actors/"],
  "virtual/internal/(Gate|VirtualRef)": ["lab/testing/internal/actors/"],
  "services/consensus/internal/shared-log/(name|OtherApplication|postgres/errors|postgres/service)": [
    "cluster/internal/(postgres|backup/)"
  ],
  "services/(commit/internal/storeCodec|lock/internal/machine)": ["cluster/internal/backup/"],
  "services/consensus/internal/shared-log/(import|postgres/(statements|tables))": ["cluster/internal/backup/"],
  "lab/workloads/internal/onNodes": ["lab/testing/Vitest"],
  "lab/workloads/internal/(randomRuns|timers)": ["lab/testing/Vitest", "cli/(Simulate|internal/simulate/)"],
  "lab/(checker/internal/durations|simulation/internal/Limits)": ["cli/internal/simulate/"],
  "cluster/internal/simulated": [
    "durable/actors/(ActorNode|internal/actor-node/store)",
    "lab/(testing|benchmark)/"
  ],
  "cluster/internal/algorithms": ["durable/", "server/member", "lab/testing/internal/nodes/"],
  "cluster/internal/(members|purpose)": ["durable/", "lab/testing/"],
  "cluster/internal/(harnessed|Services)": ["durable/", "server/member", "lab/benchmark/"],
  "cluster/internal/(?!simulated|algorithms|members|purpose|harnessed|Services)": [
    "durable/",
    "server/member",
    "cli/internal/(actors|admin|node)/"
  ],
  "durable/actors/internal/(actor-node/|stores/archive/)": ["cli/internal/actors/"],
  "durable/actors/internal/journal/": ["durable/", "lab/"],
  "durable/actors/internal/attachments": ["durable/", "lab/applications/", "lab/testing/"],
  "lab/explorer/internal/page/": ["lab/story/", "lab/benchmark/"],
  "durable/(?!gateway)[^/]+/internal/(?!actor-node/|stores/archive/|journal/|attachments)": [
    "durable/",
    "cli/internal/actors/(purge|states|tasks)", // they read stored formats without a node
    "lab/applications/",
    "lab/testing/internal/durable/",
    "lab/testing/internal/Globals"
  ],
  "lab/testing/internal/": ["lab/applications/", "lab/benchmark/", "lab/workloads/internal/actors/"],
  "lab/benchmark/internal/plainData": ["lab/workloads/internal/onNodes"],
  "lab/benchmark/internal/(?!plainData)": ["cli/"],
  "server/client/internal/(failures|httpErrors|requests)": ["cli/internal/admin/"],
  "lab/applications/internal/(check|types)": ["lab/testing/Vitest"],
  "lab/applications/internal/portable": ["cli/"],
  "lab/checker/internal/(liveness/|search/|space/Space|tables/)": ["lab/applications/internal/search/"],
  "services/algorithms/internal/sort/replaceFile": ["cli/internal/output/"],
  "lab/checker/internal/space/premises": ["cli/internal/check/"],
  "lab/checker/internal/vacuity": ["cli/Verify"],
  "lab/checker/internal/validation": ["cli/internal/models/"],
  "lab/consistency/internal/registerHistory": ["lab/explorer/", "lab/catalogue/published/"],
  "lab/model/internal/Hooks": ["lab/(checker|explorer|simulation|workloads)/"],
  "lab/model/internal/TimerBudget": ["lab/(checker|simulation)/"],
  "lab/model/internal/Flight": ["lab/(checker|explorer)/"],
  "lab/model/internal/ending": ["lab/(checker|workloads)/"],
  "lab/model/internal/(?!Flight|Hooks|TimerBudget|ending)": ["lab/checker/"]
}

const pure = "^src/(core|protocols|lab/(model|simulation|checker|consistency|catalogue))/"

/** The simulator can run in worker threads of Node. Only the files that start there may import modules of Node. */
const pureExceptions = "^src/lab/simulation/worker/"

const fiberInternals = ["(^|/)effect/Scheduler$", "/effect/dist/Scheduler\\.", "(^|/)effect/(dist/)?internal/"]

/** The files that may use the scheduler of fibers and the internal modules of Effect. */
const fiberOwners =
  "^src/(fibers/|time/|actor/internal/fiber\\.ts|durable/workflows/internal/effectWorkflows\\.ts|lab/testing/internal/)"

/** `it.check` runs a check of actors, which builds on the rest of `lab/testing`. */
const vitest = "^src/lab/testing/Vitest\\.ts$"

const gatewayClient = "^src/durable/gateway/(ActorClient|internal/(client/|rpc/(group|readFrames)|routes/wire))"

/** The check of Effect's version runs actors, and precedes the opening of a folder or a port. */
const versionCheck = ["^src/actor/internal/untestedEffect\\.ts$"]
const alsoAllowed = { network: versionCheck, storage: versionCheck }

const direction = Object.entries(rooms).map(([room, allowed]) => ({
  name: `direction-${room.replace("/", "-")}`,
  comment: `src/${room} may import only: ${[room, ...allowed].join(", ")}`,
  severity: "error",
  from: room === "lab/applications"
    ? { path: [`^src/${room}/`, vitest] }
    : { path: `^src/${room}/`, pathNot: vitest },
  to: { path: "^src/", pathNot: [`^src/(${[room, ...allowed].join("|")})/`, ...alsoAllowed[room] ?? []] }
}))

const lightRules = Object.entries(lightParts).map(([part, allowed]) => ({
  name: "light-part",
  comment: `src/${part} may import only: ${[part, ...allowed].join(", ")}`,
  severity: "error",
  from: { path: `^src/${part}/` },
  to: { path: "^src/", pathNot: `^src/(${[part, ...allowed].join("|")})/` }
}))

const featureRules = Object.entries(features).flatMap(([room, table]) => [
  ...Object.entries(table).map(([feature, allowed]) => ({
    name: "feature",
    comment: `src/${room}/internal/${feature} may import only these features: ${[feature, ...allowed].join(", ")}`,
    severity: "error",
    from: { path: `^src/${room}/internal/${feature}/` },
    to: { path: `^src/${room}/internal/[^/]+/`, pathNot: `^src/${room}/internal/(${[feature, ...allowed].join("|")})/` }
  })),
  {
    name: "known-feature",
    comment: "Add this folder to the table `features`. Without an entry, no rule applies to it.",
    severity: "error",
    from: { path: `^src/${room}/internal/[^/]+/`, pathNot: `^src/${room}/internal/(${Object.keys(table).join("|")})/` },
    to: {}
  }
])

/** `$1` is the room of the importer. */
const ofRoom = `^src/(${order.join("|")})/`
const foreignInternals = "Use the public modules of the other room, or add the import to the table `shared`."
const internalRules = [
  {
    name: "foreign-internals",
    comment: foreignInternals,
    severity: "error",
    from: { path: ofRoom },
    to: { path: "^src/.*/internal/", pathNot: ["^src/$1/", ...Object.keys(shared).map((path) => `^src/${path}`)] }
  },
  ...Object.entries(shared).map(([path, importers]) => ({
    name: "foreign-internals",
    comment: foreignInternals,
    severity: "error",
    from: { path: ofRoom, pathNot: importers.map((importer) => `^src/${importer}`) },
    to: { path: `^src/${path}`, pathNot: "^src/$1/" }
  }))
]

/** @type {import("dependency-cruiser").IConfiguration} */
module.exports = {
  forbidden: [
    ...direction,
    ...lightRules,
    ...featureRules,
    ...internalRules,
    {
      name: "durable-core",
      comment:
        "The core of durable actors reaches features only through Feature.ts, and not through their list or the node.",
      severity: "error",
      from: {
        path: `^src/durable/actors/internal/(Feature\\.ts|(${durableCore.filter((one) => one !== "calls").join("|")})/)`
      },
      to: { path: "^src/durable/actors/internal/(features|node)\\.ts$" }
    },
    {
      name: "known-room",
      comment: "Add this folder of src to the table `rooms`. Without an entry, no rule applies to it.",
      severity: "error",
      from: { path: "^src/[^/]+/", pathNot: `^src/(${Object.keys(rooms).join("|")})/` },
      to: {}
    },
    {
      name: "barrel",
      comment: "The index modules export only what users may import, so neither internal modules nor the command line.",
      severity: "error",
      from: { path: "^src/[^/]+\\.ts$" },
      to: { path: "^src/(cli/|.*/internal/)", pathNot: "^src/durable/gateway/internal/onDemand\\.ts$" }
    },
    {
      name: "entry-durable",
      comment: "synod/durable exports only modules of the runtime.",
      severity: "error",
      from: { path: "^src/durable\\.ts$" },
      to: { pathNot: `^src/(${["durable/actors", "durable/tasks", ...served].join("|")})/` }
    },
    {
      name: "declarations",
      comment: "Declarations run everywhere, so they import only Effect.",
      severity: "error",
      from: { path: "^src/(actor/declare/|declare\\.ts)" },
      to: { pathNot: ["^src/", "(^|/)effect/"] }
    },
    {
      name: "entry-lab",
      comment: "synod/lab and synod/testing do not load the catalogue, also not through another index module.",
      severity: "error",
      from: { path: "^src/(lab|testing)\\.ts$" },
      to: { path: "^src/(lab/catalogue/|(catalogue|index)\\.ts$)" }
    },
    {
      name: "effect-cluster",
      comment: "The index modules must not load Effect Cluster. Modules that need it are imported by path.",
      severity: "error",
      from: { path: "^src/[^/]+\\.ts$", pathNot: "^src/testing\\.ts$" },
      to: { path: "/effect/dist/cluster/", reachable: true }
    },
    {
      name: "pure",
      comment: "Pure rooms import only each other: no effect, no modules of Node, no packages.",
      severity: "error",
      from: { path: pure, pathNot: pureExceptions },
      to: { pathNot: "^src/" }
    },
    {
      name: "browser",
      comment: "The client and the contract also run in browsers, so only NodeHttp.ts may import modules of Node.",
      severity: "error",
      from: { path: "^src/(server/client|cluster/contract)/", pathNot: "^src/server/client/NodeHttp\\.ts$" },
      to: { path: ["^[^/.]+$", "^[^/.]+/promises$", "@effect/platform-node/"] }
    },
    {
      name: "gateway-client",
      comment: "The client of a gateway runs in browsers, so it must not import the server or the runtime.",
      severity: "error",
      from: { path: gatewayClient },
      to: { pathNot: [gatewayClient, "^src/(core|actor/declare|fibers|time|network/codec/tree)/", "/effect/"] }
    },
    {
      name: "gateway-hooks",
      comment: "The hooks run in browsers too. They add only React to the client.",
      severity: "error",
      from: { path: "^src/durable/gateway/React\\.ts$" },
      to: { pathNot: [gatewayClient, "^src/actor/declare/", "/react/"] }
    },
    {
      name: "fiber-internals",
      comment: "Use the functions of src/fibers instead of the scheduler and the internal modules of Effect.",
      severity: "error",
      from: { path: "^src/", pathNot: fiberOwners },
      to: { path: fiberInternals }
    },
    {
      name: "effect-leaf-modules",
      comment: "Write import * as Effect from \"effect/Effect\", so that the imports show which modules a file uses.",
      severity: "error",
      from: { path: "^src/" },
      to: { path: ["^effect$", "/effect/dist/.*index\\.", "/effect/src/index\\.ts$"] }
    },
    {
      name: "no-circles",
      comment: "Avoid circular imports, also of types: move what both sides need to another file.",
      severity: "error",
      from: { path: "^src/" },
      // the check of Effect's version loads its program on demand
      to: { circular: true, viaOnly: { pathNot: "^src/actor/internal/knownAnswers\\.ts$" } }
    },
    {
      name: "resolvable",
      comment: "The imported module does not exist.",
      severity: "error",
      from: { path: "^src/" },
      to: { couldNotResolve: true }
    },
    {
      name: "declared",
      comment: "src may import only dependencies and peer dependencies, because users do not install devDependencies.",
      severity: "error",
      from: { path: "^src/", pathNot: "^src/cluster/inspector/" }, // it is bundled with its dependencies
      to: { dependencyTypes: ["npm-dev", "npm-no-pkg", "npm-unknown"], dependencyTypesNot: ["npm", "npm-peer"] }
    },
    {
      name: "inside-src",
      comment: "src must not import from test, benchmarks, examples or scripts.",
      severity: "error",
      from: { path: "^src/" },
      to: { path: "^(test|benchmarks|examples|scripts)/" }
    }
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    tsPreCompilationDeps: true,
    combinedDependencies: false,
    skipAnalysisNotInRules: true,
    tsConfig: { fileName: require.resolve("./tsconfig.src.json") },
    enhancedResolveOptions: { exportsFields: ["exports"], conditionNames: ["import", "default", "types"] }
  }
}
