/** The classic algorithms of mutual exclusion for the catalogue: `synod check lamport-mutex`, and five others. */
import type { Seat } from "../../../protocols/mutual-exclusion/Door.js"
import { recoverable, resume } from "../../../protocols/reliable-link/Recoverable.js"
import { reliable } from "../../../protocols/reliable-link/ReliableLink.js"
import type { Entry, Parameter, Values, ValuesOf } from "../../model/Entry.js"
import { whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Algorithm } from "./ExclusionBugs.js"
import { names, use } from "./ExclusionBugs.js"
import { exclusion } from "./MutualExclusion.js"

const parameters = {
  nodes: whole("number of nodes", 3, 2, 7),
  clients: whole("number of nodes that want to enter the critical section; 0 means all", 0, 0, 7),
  entries: whole("how often each of them enters the critical section", 1, 1, 4),
  network: word("order of messages; needed is the order that the algorithm requires", [
    "needed",
    "unordered",
    "ordered"
  ]),
  below: word(
    "what the algorithm runs on: nothing, reliable links, or reliable links and a disk for the state of each node",
    ["nothing", "links", "disk"]
  ),
  crashes: whole("maximum number of crashes", 0, 0, 4),
  restarts: whole("maximum number of restarts", 0, 0, 4),
  drops: whole("maximum number of lost messages", 0, 0, 4),
  duplicates: whole("maximum number of duplicated messages; with reliable links any number", 0, 0, 4)
} satisfies { readonly [name: string]: Parameter }

type Given = ValuesOf<typeof parameters>

/** For each bug, the smallest model that shows it, if the default one does not. */
const bounds: { readonly [mutant: string]: Partial<Given> } = {
  "keep-what-was-given": { nodes: 2, entries: 2 },
  "never-ask-again": { entries: 2 },
  "first-untold": { nodes: 5, clients: 3 }
}

const entryOf = <S extends Seat, M>(algorithm: Algorithm<S, M>): Entry => {
  const { asked, bugs, isOrdered, protocol, summary } = algorithm
  const { name } = protocol
  return {
    name,
    summary,
    elsewhere: "the code that runs in production",
    parameters,
    mutants: Object.fromEntries(Object.entries(bugs).map(([bug, { says }]) => [bug, says])),
    bounds: Object.fromEntries(
      Object.keys(bugs).flatMap((bug) => bounds[bug] === undefined ? [] : [[bug, bounds[bug] as Values]])
    ),
    build: (values, mutant, reader) => {
      // the catalogue has checked them
      const { below, clients, crashes, drops, duplicates, entries, network: wanted, nodes, restarts } = values as Given
      const lossy = drops > 0
      const planted = mutant === undefined ? protocol : bugs[mutant]!.plant(protocol)
      const shape = {
        name,
        nodes,
        clients: clients === 0 ? undefined : clients,
        entries,
        faults: { crashes, restarts, drops, duplicates }
      }
      // resending forever needs a network that is a set, which also repeats and reorders
      const set = { ...shape, faults: { crashes, restarts, drops }, network: NetworkModels.set({ lossy }) }
      if (below === "links") return reader.system(exclusion({ ...set, protocol: reliable(planted) }))
      if (below === "disk") {
        return reader.system(exclusion({ ...set, protocol: recoverable(reliable(planted), resume) }))
      }
      const isKept = wanted === "ordered" || (wanted === "needed" && isOrdered)
      const network = isKept ? NetworkModels.ordered({ lossy }) : NetworkModels.unordered({ lossy })
      return reader.system(exclusion({ ...shape, protocol: planted, network, asked }))
    }
  }
}

/** The entries for the catalogue. */
export const exclusionEntries: ReadonlyArray<Entry> = names.map((name) => use(name, entryOf))
