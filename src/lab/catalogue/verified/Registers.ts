/**
 * Verifies registers of the catalogue with crashes and partitions: one with quorums (Attiya, Bar-Noy and Dolev), and
 * copies that answer alone.
 *
 * Guarantee with quorums: linearizable in every row, and available while the client's server is free and reaches a majority. Two
 * copies are available in every partition, and not linearizable even without one. Together they show the CAP theorem.
 */
import type { Vocabulary } from "../../../core/Protocol.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Row, Subject } from "../../model/Pack.js"
import * as Partition from "../../model/Partition.js"
import type { SystemModel, Used } from "../../model/SystemModel.js"
import * as Observer from "../packs/Observer.js"
import * as Register from "../packs/Register.js"
import { system } from "../packs/Rows.js"
import type { Mutant } from "../published/AbdRegister.js"
import { abdRegister, abdRegisterEntry } from "../published/AbdRegister.js"
import type { RegisterHistory } from "../published/RegisterClients.js"
import { initialValue, isLinearizable } from "../published/RegisterClients.js"
import type { Mutant as CopyMutant } from "../published/SingleCopyRegister.js"
import { singleCopyRegister, singleCopyRegisterEntry } from "../published/SingleCopyRegister.js"

interface Options {
  readonly servers: number
  readonly clients: number
  readonly faults?: Partial<Used>
  readonly limits?: Row["limits"]
}

/**
 * A partition separates the first server from the others. Clients reach all servers. A partition that may heal does.
 */
const register = <P extends Vocabulary>(
  model: SystemModel<P, RegisterHistory>,
  { clients, faults = {}, limits, servers }: Options
): Row => {
  const names = model.nodes.slice(servers)
  const cut = Partition.between(model.nodes.slice(0, 1), model.nodes.slice(1, servers))
  const setting = `${servers} ${servers === 1 ? "server" : "servers"}, ${clients} ${
    clients === 1 ? "client" : "clients"
  }`
  return system(
    {
      ...model,
      faults: { ...model.faults, ...faults },
      partitions: { cuts: [cut], blocked: "delay" },
      fairness: { ...ofSystems, heals: "weak" }
    },
    Register.claims({
      clients: names,
      level: "linearizable",
      isConsistent: ({ history }) => isLinearizable(history),
      isWaiting: ({ history }, client) => history[client]?.open !== undefined,
      isUp: Observer.isUp(model.nodes),
      hasRead: ({ history }) =>
        Object.values(history).some(({ done }) =>
          done.some(({ kind, value }) => kind === "get" && value !== initialValue)
        )
    }),
    { setting, limits }
  )
}

const notAnswered = { "operations return": "a client sends its request to one server, which may crash" }
const busy = { "operations return": "a server of this model ignores a request while it works on another" }
const cutOff = { "operations return": "a server without a connection to a majority does not answer" }
const stale = { linearizable: "each server answers from its own copy" }

/** The register with quorums. */
export const quorums: Subject = {
  name: "linearizable-register",
  summary: "the register of Attiya, Bar-Noy and Dolev; each client writes once and then reads",
  pack: Register.pack,
  mutants: abdRegisterEntry.mutants,
  rows: (name) => {
    const row = (options: Options): Row =>
      // the verifier has checked the name
      register(
        abdRegister({ ...options, network: NetworkModels.unordered(), mutant: name as Mutant | undefined }),
        options
      )
    return [
      row({ servers: 2, clients: 2, limits: busy }),
      row({ servers: 2, clients: 2, faults: { crashes: 1 }, limits: notAnswered }),
      row({ servers: 3, clients: 1 }),
      row({ servers: 3, clients: 1, faults: { crashes: 1 }, limits: notAnswered }),
      row({ servers: 3, clients: 1, faults: { partitions: 1, heals: 1 } }),
      row({ servers: 3, clients: 1, faults: { partitions: 1 }, limits: cutOff })
    ]
  }
}

/** Copies. */
export const copies: Subject = {
  name: "single-copy-register",
  summary: "servers that each answer from their own copy; each client writes once and then reads",
  pack: Register.pack,
  mutants: singleCopyRegisterEntry.mutants,
  rows: (name) => {
    const row = (options: Options): Row =>
      // the verifier has checked the name
      register(
        singleCopyRegister({ ...options, network: NetworkModels.unordered(), mutant: name as CopyMutant | undefined }),
        options
      )
    return [
      row({ servers: 1, clients: 2 }),
      row({ servers: 1, clients: 2, faults: { crashes: 1 }, limits: notAnswered }),
      row({ servers: 2, clients: 2, limits: stale }),
      row({ servers: 2, clients: 2, faults: { partitions: 1 }, limits: stale })
    ]
  }
}
