/**
 * Verifies the classic algorithms of mutual exclusion, from the files that run in production, against the lock pack.
 *
 * Guarantee: without faults everything holds. A permanent crash stops all nodes, even if the crashed client was
 * outside. A node that returns without its memory, or a repeated message, lets two clients in. Reliable links repair
 * loss, repetition and order, and a disk for the whole state repairs crashes.
 */
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Seat } from "../../../protocols/mutual-exclusion/Door.js"
import { recoverable, resume } from "../../../protocols/reliable-link/Recoverable.js"
import { reliable } from "../../../protocols/reliable-link/ReliableLink.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Row, Subject } from "../../model/Pack.js"
import type { SystemModel } from "../../model/SystemModel.js"
import type { Algorithm } from "../checked/ExclusionBugs.js"
import { lamport, maekawa, raymond, ricartAgrawala, roucairolCarvalho, suzukiKasami } from "../checked/ExclusionBugs.js"
import { exclusion } from "../checked/MutualExclusion.js"
import * as Lock from "../packs/Lock.js"

/** The statements that a row violates. */
type Lost = ReadonlyArray<keyof typeof Lock.pack.statements>

interface Faults {
  /** What a node that returns without its memory violates, and how many nodes are needed to show it. */
  readonly amnesia: Lost
  readonly amnesiacs?: number
  /** What a repeated message violates. */
  readonly copy: Lost
  /** What links that reorder violate. */
  readonly disorder?: Lost
  /** A system that shows what smaller ones do not. */
  readonly telling?: {
    readonly setting: string
    readonly shape: {
      readonly nodes: number
      readonly clients?: number
      readonly entries: number | ReadonlyArray<number>
    }
  }
}

const all: Lost = ["exclusion", "tokens grow", "no deadlock", "no starvation"]

const because = (lost: Lost, reason: string): Row["limits"] => Object.fromEntries(lost.map((name) => [name, reason]))

/** A row with the claims of the pack. */
const row = <P extends Vocabulary, H>(model: SystemModel<P, H>, of: Omit<Row, "build">): Row => {
  const properties = model.properties.filter(({ name }) => Object.hasOwn(Lock.pack.statements, name))
  return { ...of, build: (reader) => reader.system({ ...model, properties }) }
}

const subject = <S extends Seat, M>(algorithm: Algorithm<S, M>, faults: Faults): Subject => {
  const { asked, bugs, isOrdered, protocol, summary } = algorithm
  const { name } = protocol
  const network = isOrdered ? NetworkModels.ordered() : NetworkModels.unordered()
  return {
    name,
    summary,
    pack: Lock.pack,
    mutants: Object.fromEntries(Object.entries(bugs).map(([bug, { says }]) => [bug, says])),
    rows: (mutant) => {
      const planted = mutant === undefined ? protocol : bugs[mutant]!.plant(protocol)
      const plain = { name, protocol: planted, network }
      const once = { name, nodes: 2, entries: 1 }
      const linked = reliable(planted)
      return [
        row(exclusion({ ...plain, asked, nodes: 3, entries: 1 }), { setting: "3 nodes, 1 entry each" }),
        row(exclusion({ ...plain, asked, nodes: 2, entries: 2 }), { setting: "2 nodes, 2 entries each" }),
        ...(faults.telling === undefined ? [] : [
          row(exclusion({ ...plain, ...faults.telling.shape }), { setting: faults.telling.setting })
        ]),
        ...(faults.disorder === undefined ? [] : [
          row(exclusion({ ...plain, network: NetworkModels.unordered(), nodes: 2, entries: 2 }), {
            setting: "2 nodes, 2 entries each, links that reorder messages",
            limits: because(faults.disorder, "an answer overtakes the request that was made before it")
          })
        ]),
        row(exclusion({ ...plain, ...once, faults: { crashes: 1 } }), {
          setting: "2 nodes",
          limits: because(
            ["no deadlock", "no starvation"],
            "a node that is down neither answers nor passes on the token"
          )
        }),
        row(
          exclusion({
            ...plain,
            ...once,
            nodes: faults.amnesiacs ?? 2,
            clients: 2,
            faults: { crashes: 1, restarts: 1 }
          }),
          {
            setting: "memory is lost",
            limits: because(faults.amnesia, "a restarted node has forgotten its promises and its locks")
          }
        ),
        row(exclusion({ ...plain, nodes: 2, entries: 2, faults: { duplicates: 1 } }), {
          setting: "2 nodes, 2 entries each",
          limits: because(
            faults.copy,
            "a duplicated message is mistaken for the answer to a later request, or for the token"
          )
        }),
        row(
          exclusion({ ...once, protocol: linked, network: NetworkModels.set({ lossy: true }), faults: { drops: 1 } }),
          {
            setting: "reliable links over a network that duplicates and reorders messages"
          }
        ),
        row(
          exclusion({
            ...once,
            protocol: recoverable(linked, resume),
            network: NetworkModels.set(),
            faults: { crashes: 1, restarts: 1 }
          }),
          { setting: "reliable links, and a disk" }
        )
      ]
    }
  }
}

/** The protocols to verify. */
export const mutualExclusion: ReadonlyArray<Subject> = [
  subject(lamport, { amnesia: all, copy: ["exclusion"], disorder: ["exclusion", "tokens grow"] }),
  subject(ricartAgrawala, { amnesia: all, copy: ["exclusion", "tokens grow"] }),
  subject(roucairolCarvalho, {
    amnesia: all,
    copy: ["exclusion", "tokens grow"],
    telling: { setting: "3 nodes, the last one enters twice", shape: { nodes: 3, entries: [1, 1, 2] } }
  }),
  subject(maekawa, {
    amnesia: all,
    amnesiacs: 3,
    copy: ["no deadlock", "no starvation"],
    telling: { setting: "5 nodes, 1 entry for 3 of them", shape: { nodes: 5, clients: 3, entries: 1 } }
  }),
  subject(suzukiKasami, { amnesia: all, copy: ["exclusion", "tokens grow"] }),
  subject(raymond, { amnesia: all, copy: ["exclusion", "tokens grow"] })
]
