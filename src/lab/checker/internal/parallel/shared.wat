;; Adds states to the set of fingerprints of SharedTable.ts, in its memory. One compare-exchange writes both words.
(module
  (import "js" "memory" (memory 1 65536 shared))

  (global $factor (export "factor") (mut i32) (i32.const 0))
  (global $shift (export "shift") (mut i32) (i32.const 0))
  (global $end (export "end") (mut i32) (i32.const 0))
  ;; the number of places that this worker has reserved
  (global $left (export "left") (mut i32) (i32.const 0))

  ;; Returns the address at which the search for a fingerprint begins: `placeOf` in Shape.ts.
  (func $place (param $low i32) (result i32)
    (i32.shl
      (i32.shr_u
        (i32.mul
          (i32.shr_u
            (i32.mul (i32.xor (local.get $low) (i32.shr_u (local.get $low) (i32.const 15))) (i32.const 0x9e3779b1))
            (i32.const 3))
          (global.get $factor))
        (global.get $shift))
      (i32.const 3)))

  ;; Returns 0 for a known state, 1 for a new one, and 2 if no place is reserved.
  (func (export "add") (param $low i32) (param $high i32) (result i32)
    (local $at i32) (local $print i64) (local $found i64)
    (local.set $low (select (local.get $low) (i32.const 0x5bd1e995) (local.get $low)))
    (local.set $high (select (local.get $high) (i32.const 0x5bd1e995) (local.get $high)))
    (local.set $print (i64.or
      (i64.extend_i32_u (local.get $low)) (i64.shl (i64.extend_i32_u (local.get $high)) (i64.const 32))))
    (local.set $at (call $place (local.get $low)))
    (loop $next
      (local.set $found (i64.atomic.load (local.get $at)))
      (if (i64.eqz (local.get $found)) (then
        (if (i32.eqz (global.get $left)) (then (return (i32.const 2))))
        (br_if $next (i64.ne (i64.atomic.rmw.cmpxchg (local.get $at) (i64.const 0) (local.get $print)) (i64.const 0)))
        (global.set $left (i32.sub (global.get $left) (i32.const 1)))
        (return (i32.const 1))))
      (if (i64.eq (local.get $found) (local.get $print)) (then (return (i32.const 0))))
      ;; a worker without a kernel has claimed the cell with this low word, and publishes the high one next
      (br_if $next (i64.eq (local.get $found) (i64.extend_i32_u (local.get $low))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (if (i32.eq (local.get $at) (global.get $end)) (then (local.set $at (i32.const 0))))
      (br $next))
    (unreachable))

  ;; Reads the memory that `add` will read first.
  (func (export "peek") (param $low i32) (param $high i32) (result i32)
    (i32.load (call $place (local.get $low)))))
