# The guest of the storage tests. It is the whole firmware of a VM, because a BIOS takes long to
# boot under emulation, and keeps a processor busy while a request hangs. This one sleeps between
# two ticks of the clock, half a second apart.
#
# Sector 0 of its disk has the number of boots, whether it is busy, and how many ticks its shutdown
# takes. Each boot has the sector of its number, with a counter, the counter of the boot before as
# it was found, and whether it was shut down cleanly. A busy guest writes its sector once a second,
# an idle one only at its boot and its shutdown. With every tick it sends a heartbeat to the debug
# port: twice the number of the boot, plus one if it has completed a request since the last
# heartbeat.

        .code16

        .set HEARTBEAT_PORT, 0xe9
        .set POWER, 0x600               # ports of the power management of PIIX4
        .set POWER_BUTTON, 0x100
        .set VIRTIO, 0xc000             # ports of the legacy interface of virtio-scsi
        .set SCSI_READ, 0x28
        .set SCSI_WRITE, 0x2a

        # Memory, which is zero at the start.
        .set boot, 0x500
        .set completed, 0x504
        .set command, 0x600             # struct virtio_scsi_cmd_req
        .set response, 0x700            # struct virtio_scsi_cmd_resp
        .set descriptors, 0x1000        # a queue of 256 to 1024 entries
        .set available, 0               # its two rings, relative to BP
        .set used, 0x1000
        .set stack, 0x9000
        .set record, 0x9000             # the sector of this boot
        .set disk, 0xa000               # the first sectors, as they were found
        .set SECTORS, 32

        .set counter, 0
        .set found, 4
        .set clean, 8

        .macro out8 port, value
        mov $\port, %dx
        mov $\value, %al
        out %al, %dx
        .endm

        .macro out16 port, value
        mov $\port, %dx
        mov $\value, %ax
        out %ax, %dx
        .endm

        .macro out32 port, value
        mov $\port, %dx
        mov $\value, %eax
        out %eax, %dx
        .endm

        .macro pci bus, device, function, register, value
        out32 0xcf8, (0x80000000 | \bus << 16 | \device << 11 | \function << 8 | \register)
        out32 0xcfc, \value
        .endm

        .macro descriptor number, address, length, flags
        movw \address, descriptors + 16 * \number
        movw \length, descriptors + 16 * \number + 8
        movw $\flags, descriptors + 16 * \number + 12
        movw $\number + 1, descriptors + 16 * \number + 14
        .endm
        .set NEXT, 1
        .set DEVICE_WRITES, 2

start:
        xor %ax, %ax
        mov %ax, %ds
        mov %ax, %ss
        mov $stack, %sp

        # Only the real-time clock interrupts, through the PIC.
        mov $0xfee00000, %ebx           # the local APIC; emulation does not check segment limits
        movl $0x1ff, 0xf0(%ebx)
        movl $0x700, 0x350(%ebx)
        movw $tick - start, 0x70 * 4
        movw $0xf000, 0x70 * 4 + 2
        out8 0x20, 0x11
        out8 0x21, 0x08
        out8 0x21, 0x04
        out8 0x21, 0x03                 # automatic end of interrupt
        out8 0x21, 0xfb
        out8 0xa0, 0x11
        out8 0xa1, 0x70
        out8 0xa1, 0x02
        out8 0xa1, 0x03
        out8 0xa1, 0xfe
        out8 0x43, 0x30                 # the PIT counts down once
        out8 0x40, 0x01
        out8 0x40, 0x00
        out8 0x70, 0x0a
        out8 0x71, 0x2f                 # 2 Hz
        out8 0x70, 0x0b
        out8 0x71, 0x42

        pci 0, 1, 3, 0x40, (POWER | 1)
        pci 0, 1, 3, 0x80, 1
        out16 (POWER + 2), POWER_BUTTON

        # With virtio-scsi-single, the controller is behind a bridge.
        pci 0, 5, 0, 0x18, 0x010100     # it leads to bus 1
        pci 0, 5, 0, 0x1c, (VIRTIO | VIRTIO >> 8)
        pci 0, 5, 0, 0x04, 5            # ports and DMA
        pci 1, 1, 0, 0x10, (VIRTIO | 1)
        pci 1, 1, 0, 0x04, 5
        out8 (VIRTIO + 18), 3           # there is a driver
        out32 (VIRTIO + 4), 0           # it has no features
        out16 (VIRTIO + 14), 2          # the queue for requests
        mov $VIRTIO + 12, %dx
        in %dx, %ax                     # its size, which depends on the release of QEMU
        shl $4, %ax
        add $descriptors, %ax
        mov %ax, %bp
        out32 (VIRTIO + 8), (descriptors >> 12)
        out8 (VIRTIO + 18), 7           # it is ready
        movb $1, command                # target 0, LUN 0

        # Count this boot, and keep what the one before has left.
        movb $SCSI_READ, command + 19
        movb $SECTORS, command + 19 + 8
        descriptor 0, $command, $51, NEXT
        descriptor 1, $response, $108, (NEXT | DEVICE_WRITES)
        descriptor 2, $disk, $SECTORS*512, DEVICE_WRITES
        call request
        mov disk, %bx
        shl $9, %bx
        mov disk + counter(%bx), %eax
        mov %eax, record + found
        incb disk
        mov $disk, %si
        xor %cl, %cl
        call write
        mov disk, %al
        mov %al, boot
        call write_record

run:
        call sleep
        mov $POWER, %dx
        in %dx, %ax
        test $POWER_BUTTON, %ax
        jnz shut_down
        cmpb $0, disk + 4
        je run
        call write_record
        jmp run

shut_down:
        subb $1, disk + 5
        jc 1f
        call sleep
        jmp shut_down
1:      movb $1, record + clean
        call write_record
        out16 (POWER + 4), 0x2000
        hlt

write_record:
        incl record + counter
        mov $record, %si
        mov boot, %cl

# Writes the memory at SI to the sector CL.
write:
        movb $SCSI_WRITE, command + 19
        mov %cl, command + 19 + 5
        movb $1, command + 19 + 8
        descriptor 1, %si, $512, NEXT
        descriptor 2, $response, $108, DEVICE_WRITES

# Repeats a request until it succeeds. Like Linux on virtio-scsi, it waits without a limit.
request:
        incw available + 2(%bp)
        out16 (VIRTIO + 16), 2
1:      call sleep
        mov available + 2(%bp), %ax
        cmp used + 2(%bp), %ax
        jne 1b
        cmpw $0, response + 10          # the results of SCSI and of the transport
        jne request
        movb $1, completed
        ret

sleep:
        sti
        hlt
        cli
        ret

tick:
        pusha
        out8 0x70, 0x0c
        in $0x71, %al
        mov boot, %al
        shl %al
        jz 1f
        or completed, %al
        movb $0, completed
        out %al, $HEARTBEAT_PORT
1:      popa
        iret

        .org 0xfff0
        ljmp $0xf000, $0
        .org 0x10000
