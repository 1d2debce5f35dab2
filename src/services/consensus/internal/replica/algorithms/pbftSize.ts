/**
 * Returns why a new cluster of PBFT must not have this number of members. A single member has no other to distrust.
 *
 * @internal
 */
export const sizeProblem = (members: number): string | undefined =>
  members === 2 || members === 3
    ? `a new PBFT cluster of ${members} would tolerate no liar: give it at least 4 members, or use Raft`
    : undefined
