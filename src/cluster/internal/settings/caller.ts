/**
 * The settings of a node that only calls durable actors. A script often runs with the variables of a host, even in its
 * container. So a caller takes neither the name nor the ports that they give.
 */
import { type Database, describeDatabase } from "./plan.js"
import type { Name, Settings } from "./settings.js"
import type { Written } from "./written.js"

const ofHosts = [
  "data",
  "create",
  "join",
  "partitions",
  "algorithm",
  "pbftKeyFile",
  "pbftPublicKeys",
  "http",
  "tokens",
  "tokensFile",
  "tlsCertFile",
  "tlsKeyFile",
  "tlsClientCaFile",
  "insecurePlainHttp"
] as const satisfies ReadonlyArray<Name>

export type CallerSettings = Omit<Settings, (typeof ofHosts)[number]>

/** Whether a caller reads the variable of a setting. */
export const isReadByCaller = (name: Name): boolean => name !== "id" && !ofHosts.some((one) => one === name)

export const withFreePort = (written: Written): Written =>
  written.name === "listen" || written.name === "advertise"
    ? { ...written, text: written.text.replace(/:\d+(?=\W*$)/, ":0") }
    : written

export const problemsOfOptions = (options: Settings): ReadonlyArray<string> =>
  ofHosts.filter((name) => name !== "data" && options[name] !== undefined)
    .map((name) => `the option ${name} has no effect on a node that only calls: remove it`)

export const noHosts = "a node that only calls needs hosts to call, and these settings name a single node, whose " +
  "folder only one process can open. Set SYNOD_POSTGRES_URL or SYNOD_PEERS, with the values of the hosts. To reach the " +
  "actors of a single node, call them through its gateway, or stop it and use ActorNode.layer with all its types"

/** A store that a caller created would hide a wrong setting. */
export const noStoreIn = (database: Database): string =>
  `${describeDatabase(database)} has no store of durable actors, and a node that only calls creates none. Start a ` +
  "host first, or correct SYNOD_POSTGRES_URL and SYNOD_POSTGRES_SCHEMA"
