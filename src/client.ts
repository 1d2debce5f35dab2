/**
 * What an application uses that is not a member of the cluster: `import { Client } from "synod/client"`. It loads no
 * consensus code, and nothing of Node.js.
 *
 * @since 0.2.0
 */

/** @since 0.2.0 */
export * as Client from "./server/client/Client.js"
/** @since 0.2.0 */
export * as ClientError from "./server/client/ClientError.js"
