/**
 * What a map in LMDB takes from its machine. A simulation provides another device, and runs the same map on it.
 *
 * @internal
 */
import * as Context from "effect/Context"
import type { RootDatabase } from "lmdb"
import type { Buffer } from "node:buffer"

export type Root = RootDatabase<Buffer, Uint8Array>

export interface Thresholds {
  /** Changes are committed after this time, or when their group is full. */
  readonly collectMillis: number
  /** A group of changes is closed at this weight. */
  readonly groupWeight: number
  /** A piece of a copy ends at this size. */
  readonly pieceBytes: number
}

export interface Device extends Thresholds {
  readonly open: (file: string, isReadOnly?: boolean) => Promise<Root>
  /** Rejects if the commit that LMDB has chosen is damaged. It need not read all rows. */
  readonly check: (file: string, transaction: number) => Promise<void>
  /** Returns a code such as `ENOSPC` if the file cannot grow. It never rejects. */
  readonly lackOfRoom: (file: string) => Promise<string | undefined>
  /** Identifies the file that has this name now. A device whose files no other program can touch lacks it. */
  readonly inodeOf?: ((file: string) => bigint | undefined) | undefined
}

/** Replaces the package `lmdb` and its files. */
export class OtherDevice extends Context.Service<OtherDevice, Device>()("synod/LmdbDevice") {}

/** Provided if a map must not change its files. Its transactions must then be taken back. */
export class OnlyReading extends Context.Service<OnlyReading, boolean>()("synod/LmdbOnlyReading") {}

/** The check of a start is left out, because it writes marks. Each row is still checked when it is read. */
export const readOnly = (device: Device): Device => ({
  ...device,
  open: (file) => device.open(file, true),
  check: async () => {}
})
