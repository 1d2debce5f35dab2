/** Decides from its settings what a node is. A setting that would have no effect is refused, and so is a partial set. */
import * as Redacted from "effect/Redacted"
import { millisIn } from "../../../core/internal/durationText.js"
import { weaknessOf } from "../../../core/internal/exposure.js"
import { shown } from "../../../core/internal/settingText.js"
import { isNodeId } from "../../../core/NodeId.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import type { Address } from "../../../network/Network.js"
import type { Authentication } from "../../../services/consensus/Pbft.js"
import { formatAddress, isLoopback, parseAddress } from "../../input/address.js"
import { isBlank, isList, parseNames, parsePeers, type Peers, type PemFiles, pemFilesOf } from "../../input/peers.js"
import { allowsCreation, type Ban, createForms, isCreateSetting } from "./ban.js"
import { defaultFolder } from "./project.js"
import {
  defaults,
  InvalidSettings,
  type Name,
  names,
  prerequisites,
  type Settings,
  variableOf,
  type Variables
} from "./settings.js"

export const defaultSchema = defaults.postgresSchema

export const maxPartitions = 1_024

const algorithms = { "raft": "Raft", "multi-paxos": "Multi-Paxos", "pbft": "PBFT" }

export type Keys = Pick<Authentication, "privateKey" | "publicKeys">

export interface Plan {
  readonly id: string
  readonly cluster: string
  readonly partitions: number | undefined
  /** In milliseconds. Absent unless it is set. */
  readonly lostAfter?: number | undefined
  /** In milliseconds. */
  readonly handoverTimeout?: number | undefined
  readonly release?: string | undefined
  /** In milliseconds. `synod node` sets them. Otherwise they follow from `lostAfter`. */
  readonly timeouts?: { readonly election: number; readonly heartbeat: number }
  readonly create?: boolean | undefined
  /** Present if the node must find a store. A simulated node may always create one. */
  readonly ban?: Ban | undefined
  /** True if the folder or the schema had no store at the start. */
  readonly isNew?: boolean | undefined
  /** True if the folder or the schema had data of other services at the start, but no store of durable actors. */
  readonly lacksActors?: boolean | undefined
  /** True if the files or the tables of a store of durable actors existed at the start. That store may be unused. */
  readonly foundActors?: boolean | undefined
  /** True if a test or the option `storage` has replaced the folder. */
  readonly hasNoFolder?: boolean | undefined
  /** True for a node on PostgreSQL without the setting `id`. */
  readonly hasFreshName?: boolean | undefined
  /** Raft, if it is absent. */
  readonly algorithm?: Settings["algorithm"]
  /** The keys of PBFT, or their files. A simulated node has none. */
  readonly keys?: Keys | { readonly privateKeyFile: string; readonly publicKeysFolder: string } | undefined
  /** False if only the listed peers may connect. */
  readonly meetsStrangers?: boolean
  /** True if the store is opened only to be filled from a backup. */
  readonly isRestoring?: boolean
  /** `Raft` is any cluster whose members keep the data, whichever algorithm it runs. */
  readonly store:
    | { readonly _tag: "Single"; readonly data: string }
    | { readonly _tag: "Raft"; readonly data: string; readonly nodes: ReadonlyArray<string>; readonly joins: boolean }
    | {
      readonly _tag: "Postgres"
      readonly url: Redacted.Redacted<string>
      readonly schema: string | undefined
      readonly connections?: number | undefined
    }
  /** Without it the node opens no port for other nodes. */
  readonly tcp?:
    | Pick<PemFiles, "memberTls"> & {
      readonly listen: Address
      readonly peers: Peers
      /** Absent on loopback, where the nodes of a user share a generated one. */
      readonly secret: string | undefined
    }
    | undefined
  readonly insecurePlainMessages?: boolean | undefined
  /** Present in place of `tcp` if the nodes talk through their database. */
  readonly postgresNetwork?: { readonly secret: string }
  readonly http?:
    | Pick<PemFiles, "tls"> & {
      readonly address: Address
      readonly tokens: string | undefined
      readonly tokensFile: string | undefined
      readonly insecurePlainHttp: boolean
    }
    | undefined
}

export type Database = Extract<Plan["store"], { _tag: "Postgres" }>

export type Place =
  /** `freshName` names a host on PostgreSQL that has no name. A node with a network of its own needs no addresses. */
  | { readonly freshName: string; readonly hasOwnNetwork?: boolean }
  /** A node in a test has its name from the test, and the members too if the test has started them together. */
  | InTest

interface InTest {
  readonly simulated: string
  readonly peers?: ReadonlyArray<string> | undefined
  readonly joins?: boolean | undefined
}

/** The settings for which false is the same as no value. */
const switches: ReadonlyArray<Name> = ["join", "insecurePlainMessages", "insecurePlainHttp"]

/** The settings as texts, and what is wrong with them. */
class Given {
  readonly problems: Array<string> = []
  readonly texts: { [name in Name]?: string } = {}

  constructor(readonly options: Settings, variables: Variables) {
    for (const name of names) {
      const value = options[name] ?? variables[variableOf(name)]
      if (value === undefined) continue
      const text = String(Redacted.isRedacted(value) ? Redacted.value(value) : value)
      if (isBlank(text)) this.refuse(`${this.name(name)} is empty: give it a value, or remove it`)
      if (!switches.includes(name) || text !== "false") this.texts[name] = text
    }
    const known = names.map(variableOf)
    const unknown = Object.keys(variables).filter((variable) => !known.includes(variable))
    if (unknown.length > 0) this.refuse(`there is no setting ${unknown.join(" or ")}; a node reads ${known.join(", ")}`)
  }

  readonly name = (name: Name): string => this.options[name] === undefined ? variableOf(name) : `the option ${name}`

  refuse(problem: string): undefined {
    this.problems.push(problem)
  }

  expect(name: Name, form: string, isValid: (text: string) => boolean): void {
    const text = this.texts[name]
    if (text !== undefined && !isValid(text)) {
      this.refuse(`${this.name(name)} takes ${form}, got ${JSON.stringify(text)}`)
    }
  }

  address(name: Name): Address | undefined {
    this.expect(name, "host:port", (text) => parseAddress(text) !== undefined)
    return parseAddress(this.texts[name] ?? "")
  }

  parsed<A extends object>(result: A | string): A | undefined {
    return typeof result === "string" ? this.refuse(result) : result
  }
}

/** An option overrides its variable. A node that only calls durable actors need not be among its `peers`. */
export const planOf = (
  options: Settings,
  variables: Variables,
  place: Place,
  isCaller = false
): Plan | InvalidSettings => {
  const given = new Given(options, variables)
  const { problems, texts } = given
  if (problems.length > 0) return new InvalidSettings({ problems })
  checkEach(given)
  if ("simulated" in place) texts.data ??= defaults.data
  const { memberTls, tls } = given.parsed(pemFilesOf(texts, given.name)) ?? {}
  const role = "simulated" in place
    ? simulated(given, place, isCaller)
    : place.hasOwnNetwork === true
    ? onOwnNetwork(given, place.freshName)
    : texts.postgresUrl !== undefined
    ? onPostgres(given, texts.postgresUrl, texts.id ?? place.freshName)
    : texts.peers !== undefined
    ? isCaller ? besideMembers(given, texts.id ?? place.freshName) : onRaft(given)
    : single(given, texts.id ?? defaults.id)
  const lostAfter = durationOf(given, "lostAfter", minLostAfter)
  const handoverTimeout = durationOf(given, "handoverTimeout", 1)
  const keys = keyFilesOf(given, "simulated" in place)
  const http = "simulated" in place ? undefined : httpOf(given, tls)
  return role === undefined || problems.length > 0 ? new InvalidSettings({ problems }) : {
    ...role,
    cluster: texts.cluster ?? defaults.cluster,
    create: texts.create === "false" ? false : allowsCreation(texts.create ?? "") || undefined,
    partitions: texts.partitions === undefined ? undefined : Number(texts.partitions),
    algorithm: texts.algorithm as Plan["algorithm"], // `checkEach` has checked it
    keys,
    lostAfter,
    handoverTimeout,
    release: texts.release,
    tcp: role.tcp && { ...role.tcp, memberTls },
    insecurePlainMessages: texts.insecurePlainMessages === undefined ? undefined : true,
    http
  }
}

const conflicts = [
  ["postgresUrl", "peers"],
  ["postgresUrl", "data"],
  ["postgresUrl", "algorithm"],
  ["tokens", "tokensFile"],
  ["insecurePlainMessages", "memberCertFile"]
] as const

const checkEach = (given: Given): void => {
  const has = (name: Name): boolean => given.texts[name] !== undefined
  for (const name of names.filter(has)) {
    const needed = prerequisites[name]
    if (needed.length === 0 || needed.some(has)) continue
    const [set, missing] = [given.name(name), needed.map(given.name).join(" or ")]
    given.refuse(`${set} is set, but ${missing} is missing: add that, or remove ${set}`)
  }
  for (const both of conflicts) {
    if (both.every(has)) given.refuse(`${both.map(given.name).join(" and ")} exclude each other: remove one`)
  }
  given.expect("id", "1 to 255 printable characters", isNodeId)
  given.expect("cluster", "1 to 255 characters", (text) => text.length <= 255)
  for (const name of switches) given.expect(name, "true or false", (text) => text === "true")
  given.expect("create", createForms, isCreateSetting)
  given.expect("algorithm", "raft, multi-paxos or pbft", (text) => Object.hasOwn(algorithms, text))
  given.expect("partitions", `an integer from 1 to ${maxPartitions}`, (text) => {
    const count = Number(text)
    return Number.isInteger(count) && count >= 1 && count <= maxPartitions
  })
  given.expect("network", "tcp or postgres", (text) => text === "tcp" || text === "postgres")
  given.expect("postgresConnections", "a whole number", (text) => /^\d{1,4}$/.test(text))
  given.expect("postgresSchema", "1 to 63 bytes", (text) => new TextEncoder().encode(text).length <= 63)
}

export const minLostAfter = 20

/** The layers check the option themselves, because they throw for it at once. */
const durationOf = (given: Given, name: "handoverTimeout" | "lostAfter", least: number): number | undefined => {
  const option = given.options[name]
  const text = given.texts[name]
  if (option !== undefined) return clampedMillis(option)
  const form = `a duration of at least ${least} ms with its unit, such as 10s, 2500ms, 2min or 1h`
  given.expect(name, form, (written) => (millisIn(written) ?? -1) >= least)
  const millis = millisIn(text ?? "")
  return millis === undefined ? undefined : Math.round(millis)
}

const keyFilesOf = (given: Given, isSimulated: boolean): Plan["keys"] => {
  const { algorithm, join, pbftKeyFile: privateKeyFile, pbftPublicKeys: publicKeysFolder } = given.texts
  const [ofKey, ofFolder] = [given.name("pbftKeyFile"), given.name("pbftPublicKeys")]
  if (algorithm !== "pbft") {
    return privateKeyFile === undefined
      ? undefined
      : given.refuse(`${ofKey} is set, but ${given.name("algorithm")} is not pbft`)
  }
  if (join !== undefined) {
    given.refuse(`the members of PBFT never change, so no node can join: remove ${given.name("join")}`)
  }
  if (isSimulated) return undefined
  return privateKeyFile === undefined || publicKeysFolder === undefined
    ? given.refuse(`PBFT signs its messages: set ${ofKey} and ${ofFolder} (openssl genpkey -algorithm ed25519)`)
    : { privateKeyFile, publicKeysFolder }
}

type Role = Pick<Plan, "id" | "postgresNetwork" | "store" | "tcp">

const folderOf = ({ texts }: Given): string => texts.data ?? defaultFolder()

const single = (given: Given, id: string): Role => ({ id, store: { _tag: "Single", data: folderOf(given) } })

const peersOf = (given: Given): Peers | undefined => {
  const peers = given.options.peers ?? given.texts.peers ?? ""
  if (isList(peers)) return given.refuse("the option peers needs addresses on TCP: { a: \"host:port\" }")
  return given.parsed(parsePeers(given.name("peers"), peers))
}

const member = (
  given: Given,
  id: string,
  nodes: ReadonlyArray<string>,
  joins = given.texts.join !== undefined
): Role | undefined => {
  if (!nodes.includes(id)) {
    return given.refuse(
      `${given.name("peers")} lacks this node: ${JSON.stringify(id)} is not among ${nodes.join(", ")}`
    )
  }
  return { id, store: { _tag: "Raft", data: folderOf(given), nodes, joins } }
}

/** Returns the names in `peers`, which may have addresses too. */
const namesOf = (given: Given): ReadonlyArray<string> =>
  given.parsed(parseNames(given.name("peers"), given.options.peers ?? given.texts.peers ?? "")) ?? []

/** These settings would promise a protection or an address that another network does not have. */
const ofTcp = ["listen", "advertise", "memberCertFile", "memberKeyFile", "memberCaFile"] as const

const refuseUnused = (given: Given, unused: ReadonlyArray<Name>, reason: string): void => {
  for (const name of unused.filter((one) => given.texts[one] !== undefined)) {
    given.refuse(`${given.name(name)} has no effect, because ${reason}: remove it`)
  }
}

const onOwnNetwork = (given: Given, freshName: string): Role | undefined => {
  const { id, peers, postgresUrl } = given.texts
  refuseUnused(given, ["network", "secret", "insecurePlainMessages", ...ofTcp], "the option network replaces TCP")
  if (postgresUrl !== undefined) return { id: id ?? freshName, store: databaseIn(given, postgresUrl) }
  if (peers === undefined) return single(given, id ?? defaults.id)
  const own = idAmongPeers(given)
  return own === undefined ? undefined : member(given, own, namesOf(given))
}

const idAmongPeers = (given: Given): string | undefined =>
  given.texts.id ?? given.refuse(`SYNOD_ID is missing: it says which of ${given.name("peers")} this node is`)

const simulated = (
  given: Given,
  { joins = false, peers: others, simulated: id }: InTest,
  isCaller: boolean
): Role | undefined => {
  const { peers, postgresUrl } = given.options
  if (postgresUrl !== undefined) {
    return given.refuse("a simulation has no PostgreSQL: name its nodes in the option peers")
  }
  given.expect("id", `the name of the simulated node, ${JSON.stringify(id)}`, (text) => text === id)
  if (peers !== undefined) return isCaller ? guest(id, namesOf(given)) : member(given, id, namesOf(given))
  return others === undefined || (others.length === 1 && !joins) ? single(given, id) : member(given, id, others, joins)
}

const onRaft = (given: Given): Role | undefined => {
  const id = idAmongPeers(given)
  const [peers, listen] = [peersOf(given), given.address("listen")]
  if (listen?.port === 0) given.refuse(`${given.name("listen")} has port 0, but the other members must know the port`)
  const secret = secretOf(given, [listen ?? [], Object.values(peers ?? {})].flat())
  if (id === undefined || peers === undefined) return undefined
  const role = member(given, id, Object.keys(peers))
  return role && { ...role, tcp: { listen: listen ?? listenerFor(peers[id]!), peers, secret } }
}

const guest = (id: string, nodes: ReadonlyArray<string>): Role => (
  { id, store: { _tag: "Raft", data: defaults.data, nodes, joins: false } }
)

const besideMembers = (given: Given, id: string): Role | undefined => {
  const peers = peersOf(given)
  if (peers === undefined) return undefined
  if (id in peers) given.refuse(`${id} is a member, so a node that only calls needs another name: remove the option id`)
  const addresses = Object.values(peers)
  const listen = given.address("listen") ??
    listenerFor({ ...addresses.find((one) => !isLoopback(one)) ?? addresses[0]!, port: 0 })
  return { ...guest(id, Object.keys(peers)), tcp: { listen, peers, secret: secretOf(given, [listen, ...addresses]) } }
}

const databaseIn = (given: Given, url: string): Plan["store"] => {
  // the text may have a password
  if (!/^postgres(ql)?:\/\//.test(url)) given.refuse(`${given.name("postgresUrl")} must begin with postgres://`)
  const { postgresConnections, postgresSchema: schema } = given.texts
  const connections = postgresConnections === undefined ? undefined : Number(postgresConnections)
  return { _tag: "Postgres", url: Redacted.make(url), schema, connections }
}

const onPostgres = (given: Given, url: string, id: string): Role => {
  const store = databaseIn(given, url)
  if (given.texts.network === "postgres") {
    refuseUnused(given, ofTcp, `${given.name("network")} is postgres`)
    const secret = secretOf(given, []) ?? ""
    if (secret === "") {
      given.refuse("SYNOD_SECRET is missing: all nodes share one, which keeps other users of the database out")
    }
    return { id, store, postgresNetwork: { secret } }
  }
  const advertised = given.address("advertise")
  given.expect("advertise", "an address that other nodes can reach", (text) => !/^(0\.0\.0\.0|\[::\]):/.test(text))
  const listen = given.address("listen") ?? listenerFor(advertised ?? { host: "", port: 0 })
  return {
    id,
    store,
    tcp: {
      listen,
      peers: advertised === undefined ? {} : { [id]: advertised },
      secret: secretOf(given, [listen, advertised ?? listen])
    }
  }
}

/** The name under which others know a container may not resolve inside it. */
const listenerFor = (own: Address): Address =>
  isLoopback(own) ? own : { host: own.host.includes(":") ? "::" : "0.0.0.0", port: own.port }

const secretOf = (given: Given, addresses: ReadonlyArray<Address>): string | undefined => {
  const { secret } = given.texts
  if (secret === undefined && !addresses.every(isLoopback)) {
    given.refuse(
      "SYNOD_SECRET is missing: all nodes share one, unless they listen on loopback. `openssl rand -hex 32` makes one"
    )
  }
  const weakness = secret && weaknessOf(secret)
  if (weakness) given.refuse(`${given.name("secret")} ${weakness}`)
  return secret
}

const httpOf = (given: Given, tls: PemFiles["tls"]): Plan["http"] => {
  const address = given.address("http")
  const { tokens, tokensFile } = given.texts
  const insecurePlainHttp = given.texts.insecurePlainHttp !== undefined
  if (address !== undefined && !isLoopback(address)) {
    const cause = `${given.name("http")} is not on loopback`
    if ((tokens ?? tokensFile) === undefined) given.refuse(`SYNOD_TOKENS or SYNOD_TOKENS_FILE is missing: ${cause}`)
    if (tls === undefined && !insecurePlainHttp) {
      given.refuse(
        `${cause}, so its tokens need TLS: set SYNOD_TLS_CERT_FILE and SYNOD_TLS_KEY_FILE. Behind a proxy or in a ` +
          "mesh that encrypts, set SYNOD_INSECURE_PLAIN_HTTP=true"
      )
    }
  }
  return address && { address, tls, tokens, tokensFile, insecurePlainHttp }
}

/** Says what a node has chosen. `whole` completes the name of its folder. */
export const sentenceOf = (
  { algorithm = "raft", id, postgresNetwork, store, tcp }: Plan,
  whole: (folder: string) => string
): string => {
  const port = tcp === undefined
    ? ""
    : `; it listens on ${tcp.listen.port === 0 ? `a free port of ${tcp.listen.host}` : formatAddress(tcp.listen)}${
      tcp.memberTls ? " with TLS" : ""
    }`
  switch (store._tag) {
    case "Single":
      return `${id} is a single node, with its data in ${whole(store.data)}`
    case "Raft":
      return `${id} is a node of the ${algorithms[algorithm]} cluster ${store.nodes.join(", ")}, with its data in ${
        whole(store.data)
      }${port}`
    case "Postgres":
      return `${id} is a host on ${databaseOf(store)}${
        postgresNetwork ? "; it talks to the others through the database" : port
      }`
  }
}

export const describeDatabase = (database: Database): string => `the database (${databaseOf(database)})`

export const databaseOf = ({ schema = defaultSchema, url }: Database): string => {
  // the login and the query may have a password
  const server = /^\w+:\/\/(?:[^?]*@)?([^?@]*)(?:\?[^@]*)?$/.exec(Redacted.value(url))?.[1]
  return `PostgreSQL${server ? ` at ${server}` : ""}, in the schema ${shown(schema)}`
}
