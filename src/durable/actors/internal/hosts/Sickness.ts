/**
 * Notices that this host cannot use the store although its heartbeats arrive there, as when its role has lost a right. The others
 * would never take its partitions, so it must give them up itself.
 *
 * Only an owner commits, so a host can find out whether it has recovered only by taking partitions again. Each such trial delays
 * calls. The trials therefore become rarer, and a relapse ends one sooner than the first failure did.
 *
 * All waits count the heartbeats that the store has answered. So an outage of the whole store is held against nobody.
 */

/** The rounds for which one request must keep failing, at first and after a recent withdrawal. */
const firstRounds = 10
const relapseRounds = 4

/** The rest after a withdrawal doubles with each relapse. It starts again when the host has served for twice the maximum. */
const minRestRounds = 20
const maxRestRounds = 240

export class Sickness {
  /** The last error of the store, while the host is withdrawn because of it. */
  cause: string | undefined = undefined
  /** For each request that keeps failing, the number of rounds since its first failure. */
  private rounds = new Map<string, number>()
  private longest = 0
  private withdrawals = 0
  private servedRounds = 0

  /** True if a request has failed for more than a moment. The other hosts then do not count on this one. */
  get isFailing(): boolean {
    return this.longest > 1
  }

  /** True if the host should withdraw, provided that another one can take over. */
  get isDue(): boolean {
    return this.longest >= (this.withdrawals === 0 ? firstRounds : relapseRounds)
  }

  /** The rounds after which a withdrawn host tries again. */
  get restRounds(): number {
    return Math.min(minRestRounds * 2 ** (this.withdrawals - 1), maxRestRounds)
  }

  /** `failing` names the requests that have failed and are being repeated. */
  onRound(failing: ReadonlyArray<string>): void {
    this.rounds = new Map(failing.map((name) => [name, (this.rounds.get(name) ?? 0) + 1]))
    this.longest = Math.max(0, ...this.rounds.values())
    if (this.cause === undefined && ++this.servedRounds > 2 * maxRestRounds) this.withdrawals = 0
  }

  withdraw(cause: string): void {
    this.cause = cause
    this.withdrawals++
    this.servedRounds = 0
  }
}
