/** The options of a shared log in etcd. */
import type * as Duration from "effect/Duration"

/**
 * @since 0.2.0
 * @category models
 */
export interface Options {
  /**
   * Addresses such as `https://10.0.0.1:2379`. Requests go to the member that leads, and to the next address when one
   * does not answer.
   */
  readonly endpoints: string | ReadonlyArray<string>
  /** The user and the password, if the cluster requires authentication. */
  readonly login?: { readonly user: string; readonly password: string } | undefined
  /** The prefix of all keys. Defaults to `synod`. */
  readonly prefix?: string | undefined
  /** How long an operation may take. Defaults to 5 seconds. */
  readonly timeout?: Duration.Input | undefined
  /**
   * How long a leadership outlasts its last sign of life. etcd counts in whole seconds, and grants 2 seconds or more.
   * Defaults to 3 seconds.
   */
  readonly lease?: Duration.Input | undefined
  /**
   * The largest request that etcd accepts, its option `--max-request-bytes`. Defaults to 1,572,864, as there. An append
   * holds 65,536 bytes less.
   */
  readonly maxRequestBytes?: number | undefined
}

/**
 * Certificates for HTTPS, in PEM.
 *
 * @since 0.2.0
 * @category models
 */
export interface Tls {
  /** The authority that signed the server's certificate. Defaults to those of Node. */
  readonly ca?: string | undefined
  /** The certificate of this client, if the cluster requires one. Without `login`, its common name is the user. */
  readonly cert?: string | undefined
  readonly key?: string | undefined
}
