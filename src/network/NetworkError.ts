/**
 * The errors of joining and listening.
 *
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import type { NodeId } from "../core/NodeId.js"

/**
 * A node cannot join.
 *
 * @since 0.1.0
 * @category errors
 */
export class NetworkJoinError extends Data.TaggedError("NetworkJoinError")<{
  readonly node: NodeId
  readonly channel: string
  readonly reason: "taken" | "not-hosted" | "bad-channel"
}> {
  override get message(): string {
    const advice = this.reason === "taken"
      ? ". The node runs twice, or two of its services have this name; give a state machine of yours another name"
      : ""
    return `${this.node} cannot join channel ${JSON.stringify(this.channel)}: ${this.reason}${advice}`
  }
}

/**
 * The listener could not be opened: the port is in use, the address does not belong to this host, permission is
 * missing, or the secret of the cluster is too short.
 *
 * @since 0.1.0
 * @category errors
 */
export class NetworkListenError extends Data.TaggedError("NetworkListenError")<{
  readonly host: string
  readonly port: number
  /** The error code of the system, such as EADDRINUSE, or what is wrong with the options. */
  readonly code: string
}> {
  override get message(): string {
    return `cannot listen on ${this.host}:${this.port}: ${this.code}`
  }
}

/**
 * The server that carries the messages of a network cannot be used. `reason` is:
 *
 * - `options`: an option is invalid, or the secret of the cluster is too short;
 * - `missing-client`: the package of the server's client is not installed;
 * - `unreachable`: no server answers;
 * - `credentials`: the server refuses the user, the password, the token or the key;
 * - `forbidden`: the user lacks a permission;
 * - `payload`: the server accepts only messages that are too small for the handshake.
 *
 * @since 0.2.0
 * @category errors
 */
export class BrokerError extends Data.TaggedError("BrokerError")<{
  /** Its address, without a password. */
  readonly server: string
  readonly reason: "options" | "missing-client" | "unreachable" | "credentials" | "forbidden" | "payload"
  readonly detail: string
}> {
  override get message(): string {
    return `cannot use the server ${this.server} (${this.reason}): ${this.detail}`
  }
}
